import { useState } from 'preact/hooks'
import { formText } from '../form-text.ts'
import { Failure } from '../parts/failure.tsx'
import { post } from '../request.ts'

/** Asks for a user of the brokers' access control. */
export function SignIn() {
  const [error, setError] = useState<Error | undefined>(undefined)
  const [isRunning, setRunning] = useState(false)
  const onSubmit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form)
    setRunning(true)
    try {
      const password = formText(data, 'password')
      await post('/api/sign-in', { name: formText(data, 'name'), password })
      location.reload()
    } catch (failure) {
      setError(failure as Error)
      setRunning(false)
    }
  }
  return (
    <main class="sign-in">
      <h1>Sign in</h1>
      <p class="lead">
        The brokers require authentication. Use the credentials of a RocketMQ user.
      </p>
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault()
          void onSubmit(event.currentTarget)
        }}
      >
        <label>
          Username
          <input name="name" required autocomplete="username" autofocus />
        </label>
        <label>
          Password
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
        <button type="submit" class="do" disabled={isRunning}>
          {isRunning ? 'Signing in …' : 'Sign in'}
        </button>
      </form>
      {error !== undefined && <Failure error={error} />}
    </main>
  )
}
