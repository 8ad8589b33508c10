import type { PolicyEntry, UserRow } from '../../action-answers.ts'
import { counted } from '../../text/duration.ts'
import { listed, sentences, t } from '../../text/translate.ts'
import { formText } from '../form-text.ts'
import { Confirmed } from '../parts/confirmed.tsx'
import { Failure } from '../parts/failure.tsx'
import { useAction } from '../parts/use-action.ts'
import { useAnswer } from '../request.ts'

const ACTIONS = ['Pub', 'Sub', 'Create', 'Update', 'Delete', 'Get', 'List'] as const

/** Users, and what each may do. */
export function AccessScreen() {
  const { error, refresh, value } = useAnswer<readonly UserRow[]>('/api/access')
  if (error !== undefined) return <Failure error={error} />
  if (value === undefined) return <h1 class="faint">{t('Access control')}</h1>
  return (
    <>
      <h1>{value.length === 0 ? t('No users') : counted(value.length, 'user')}</h1>
      {value.length === 0 && (
        <p class="lead">
          {sentences(
            t('To enable access control, create a super user first.'),
            t('Then set accessControl=report to see which requests would be rejected.'),
          )}
        </p>
      )}
      {value.map((user) => (
        <User key={user.name} user={user} refresh={refresh} />
      ))}
      <h2>{t('New user')}</h2>
      <NewUser refresh={refresh} isFirst={value.length === 0} />
      <p class="faint note">
        {sentences(
          t('A reader gets Get and Sub on the topic, and Sub on Group:TOOLS_CONSUMER.'),
          t('It also gets Get on the cluster, which every user needs to sign in.'),
        )}
      </p>
    </>
  )
}

interface UserProps {
  readonly user: UserRow
  readonly refresh: () => void
}

function User({ refresh, user }: UserProps) {
  const { entries, isEnabled, isSuper, name } = user
  const remove = useAction('delete-user')
  return (
    <section class="user">
      <h2>
        {name} {!isEnabled && <span class="alarm">{t('is disabled')}</span>}
      </h2>
      {isSuper ? (
        <p>{t('Super user: has all permissions.')}</p>
      ) : (
        <>
          {entries.length === 0 && <p class="faint">{t('No permissions.')}</p>}
          <ul>
            {entries.map((entry) => (
              <Entry key={`${entry.isDefault} ${entry.resource}`} {...{ entry, name, refresh }} />
            ))}
          </ul>
          <Permit name={name} refresh={refresh} />
          <PermitReading name={name} refresh={refresh} />
        </>
      )}
      {remove.error !== undefined && <Failure error={remove.error} />}
      <Confirmed
        text={t('Delete {name}', { name })}
        run={async () => {
          await remove.run({ name })
          refresh()
        }}
      />
    </section>
  )
}

interface EntryProps {
  readonly entry: PolicyEntry
  readonly name: string
  readonly refresh: () => void
}

function Entry({ entry, name, refresh }: EntryProps) {
  const { actions, isAllowed, isDefault, resource, sourceIps } = entry
  const forbid = useAction('forbid')
  return (
    <li>
      <span class={isAllowed ? undefined : 'alarm'}>{t(isAllowed ? 'Allow' : 'Deny')}</span>{' '}
      {actions.join(', ')} <code>{resource}</code>
      {sourceIps.length > 0 && (
        <span class="faint"> {t('from {addresses}', { addresses: listed(sourceIps) })}</span>
      )}{' '}
      <Confirmed
        text={t('Remove')}
        run={async () => {
          await forbid.run({ name, resource, isDefault })
          refresh()
        }}
      />
      {forbid.error !== undefined && <Failure error={forbid.error} />}
    </li>
  )
}

interface FormProps {
  readonly name: string
  readonly refresh: () => void
}

function Permit({ name, refresh }: FormProps) {
  const permit = useAction('permit')
  const onSubmit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form)
    const actions = data.getAll('action').map(String)
    const body = { name, actions, resource: formText(data, 'resource') }
    if ((await permit.run(body)) === undefined) return
    form.reset()
    refresh()
  }
  return (
    <form
      class="permit"
      onSubmit={(event) => {
        event.preventDefault()
        void onSubmit(event.currentTarget)
      }}
    >
      <input name="resource" required placeholder="Topic:Orders*" aria-label={t('Resource')} />
      {ACTIONS.map((action) => (
        <label key={action}>
          <input type="checkbox" name="action" value={action} /> {action}
        </label>
      ))}
      <button type="submit" class="plain" disabled={permit.isRunning}>
        {t('Allow')}
      </button>
      {permit.error !== undefined && <Failure error={permit.error} />}
    </form>
  )
}

function PermitReading({ name, refresh }: FormProps) {
  const permit = useAction('permit-reading')
  const onSubmit = async (form: HTMLFormElement): Promise<void> => {
    const topic = formText(new FormData(form), 'topic').trim()
    if ((await permit.run({ name, topic })) === undefined) return
    form.reset()
    refresh()
  }
  return (
    <form
      class="permit"
      onSubmit={(event) => {
        event.preventDefault()
        void onSubmit(event.currentTarget)
      }}
    >
      <input name="topic" required placeholder={t('Topic')} aria-label={t('Topic')} />
      <button type="submit" class="plain" disabled={permit.isRunning}>
        {t('Allow reading this topic')}
      </button>
      {permit.error !== undefined && <Failure error={permit.error} />}
    </form>
  )
}

function NewUser({
  isFirst,
  refresh,
}: {
  readonly isFirst: boolean
  readonly refresh: () => void
}) {
  const save = useAction('create-user')
  const onSubmit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form)
    const body = {
      name: formText(data, 'name'),
      password: formText(data, 'password'),
      isSuper: data.has('super'),
      topic: formText(data, 'topic').trim() || undefined,
    }
    if ((await save.run(body)) === undefined) return
    form.reset()
    refresh()
  }
  return (
    <form
      class="fields"
      onSubmit={(event) => {
        event.preventDefault()
        void onSubmit(event.currentTarget)
      }}
    >
      <label>
        {t('Name')}
        <input name="name" required autocomplete="off" />
      </label>
      <label>
        {t('Password')}
        <input name="password" type="password" required autocomplete="new-password" />
      </label>
      <label>
        {t('May read this topic')}
        <input name="topic" autocomplete="off" spellcheck={false} placeholder={t('optional')} />
      </label>
      <label class="check">
        <input type="checkbox" name="super" defaultChecked={isFirst} /> {t('Super user')}
      </label>
      <button type="submit" class="do" disabled={save.isRunning}>
        {t('Create')}
      </button>
      {save.error !== undefined && <Failure error={save.error} />}
    </form>
  )
}
