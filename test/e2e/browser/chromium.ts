import { existsSync } from 'node:fs';
import { chromium, type Browser } from 'playwright-core';

/** Where Debian's package `chromium` puts it; `CHROMIUM` names another one. */
const executablePath = process.env.CHROMIUM ?? '/usr/bin/chromium';

/** No sandbox: it does not work for the superuser, who runs checks in containers; the page is our own. */
const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'];

/** Starts Chromium. If there is none, it says so and returns `null`. */
export async function launchChromium(): Promise<Browser | null> {
  if (existsSync(executablePath)) return chromium.launch({ executablePath, args });
  console.error(`no Chromium at ${executablePath}: install Debian's package chromium, or name one by CHROMIUM`);
  return null;
}
