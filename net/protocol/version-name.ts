/** The names of the versions that clients and brokers announce as numbers (Java: MQVersion). */

const NAMES = versionNames()

/** `V5_5_0` for 513. Later versions than Java 5.5.0 knows are `HIGHER_VERSION`. */
export function versionName(version: number): string {
  return NAMES[version] ?? NAMES.at(-1)!
}

/** Whether a version is that of RocketMQ 4. */
export function isVersion4(version: number): boolean {
  return versionName(version).startsWith('V4_')
}

function versionNames(): readonly string[] {
  const names = ['V3_0_0_SNAPSHOT', 'V3_0_0_ALPHA1']
  for (let beta = 1; beta <= 9; beta += 1) {
    if (beta > 5) names.push(`V3_0_0_BETA${beta}_SNAPSHOT`)
    names.push(`V3_0_0_BETA${beta}`)
  }
  names.push('V3_0_0_FINAL')
  const addPatches = (minor: string, first: number, last: number): void => {
    for (let patch = first; patch <= last; patch += 1) {
      names.push(`V${minor}_${patch}_SNAPSHOT`, `V${minor}_${patch}`)
    }
  }
  addPatches('3_0', 1, 15)
  for (let minor = 1; minor <= 9; minor += 1) addPatches(`3_${minor}`, minor < 3 ? 0 : 1, 9)
  for (let minor = 0; minor <= 9; minor += 1) addPatches(`4_${minor}`, 0, 9)
  for (let minor = 0; minor <= 9; minor += 1) addPatches(`5_${minor}`, 0, 9)
  return [...names, 'HIGHER_VERSION']
}
