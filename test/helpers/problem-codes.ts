import { failuresOf, type HealthCheck } from '../../net/protocol/health.ts'

export function problemCodes(checks: readonly HealthCheck[]): string[] {
  return failuresOf(checks).map(({ code }) => code)
}

/** The status of an HTTP probe, followed by the codes of its problems. */
export async function probe(
  address: string,
  kind: 'live' | 'ready' | 'ready?for=consumers',
): Promise<unknown[]> {
  const response = await fetch(`http://${address}/health/${kind}`)
  const { problems } = (await response.json()) as { problems: readonly { code: string }[] }
  return [response.status, ...problems.map(({ code }) => code)]
}
