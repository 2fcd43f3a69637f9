/**
 * Takes `playground.png`: the playground with a run of five servers, in which the first leader was stopped. Needs Debian's package
 * `chromium`. Run: node docs/pictures/draw-playground.ts
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { chromium } from 'playwright-core';
import { buildPlayground } from '../../scripts/site/playground.ts';

const RUN = 'seed=4&servers=5&end=559&do=250-write-2,330-stop-2,540-write-1';

const folder = mkdtempSync(join(tmpdir(), 'quorate-playground-'));
const executablePath = process.env.CHROMIUM ?? '/usr/bin/chromium';
const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
try {
  await buildPlayground(folder);
  const page = await browser.newPage({ viewport: { width: 1200, height: 1100 } });
  await page.goto(`${pathToFileURL(join(folder, 'index.html')).href}#${RUN}`);
  await page.getByRole('slider', { name: 'Time' }).press('End');
  await page.getByText('559 ms', { exact: true }).waitFor();
  await page.evaluate('document.activeElement.blur()');
  await page.screenshot({ path: fileURLToPath(new URL('playground.png', import.meta.url)) });
} finally {
  await browser.close();
  rmSync(folder, { recursive: true });
}
