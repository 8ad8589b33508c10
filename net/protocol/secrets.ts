/** Keeps passwords out of logs and errors that quote a setting or an argument. */

export const HIDDEN = '***'

const SECRET_KEY = /password|secret|credentials|objectStoreAccessKey|initAuthenticationUser/i
/** Greedy, and without a need for a valid URL: a password can contain any delimiter. */
const URL_CREDENTIALS = /:(\/\/)?(?! ).*@/s

/** `text` without the user and password of a URL in it. */
export function withoutCredentials(text: string): string {
  return text.replace(URL_CREDENTIALS, `:$1${HIDDEN}@`)
}

/** Whether a text has the name of a secret in it, and so perhaps its value. */
export function mentionsSecret(text: string): boolean {
  return SECRET_KEY.test(text)
}

/** The value of a setting as a log or an error may show it. */
export function shownValue(key: string, value: string): string {
  return mentionsSecret(key) || mentionsSecret(value) ? HIDDEN : withoutCredentials(value)
}
