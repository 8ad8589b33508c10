/** Of each folder that the package ships for the console, and of its libraries. */
const CONSOLE_FILES = ['/', '/assets/sans.woff2', '/page/main.js', '/libraries/uplot.js']

export async function checkConsole(url: string): Promise<void> {
  for (const path of CONSOLE_FILES) {
    const response = await fetch(url + path)
    if (response.status === 200) continue
    throw new Error(`${path} of the console returns ${response.status}: ${await response.text()}`)
  }
}
