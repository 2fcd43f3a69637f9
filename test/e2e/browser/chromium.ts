import { existsSync } from 'node:fs';
import { chromium, type Browser } from 'playwright-core';

/** Defaults to the path of Debian's `chromium` package. Set `CHROMIUM` to override it. */
const executablePath = process.env.CHROMIUM ?? '/usr/bin/chromium';

/**
 * The sandbox is off because it does not work as root, which runs the checks in containers. We load only our own page.
 */
const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'];

/** Starts Chromium. Logs an error and returns `null` if it is not installed. */
export async function launchChromium(): Promise<Browser | null> {
  if (existsSync(executablePath)) return chromium.launch({ executablePath, args });
  console.error(`no Chromium at ${executablePath}: install Debian's package chromium, or name one by CHROMIUM`);
  return null;
}
