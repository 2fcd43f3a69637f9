/** Builds the site, checks all its links, and tests common user flows in Chromium. Run: npm run test:site */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Command } from 'commander';
import type { Browser, Page } from 'playwright-core';
import { launchChromium } from '../../e2e/browser/chromium.ts';
import { siteChecks } from '../../e2e/browser/site-checks.ts';
import { checkPages } from '../../e2e/browser/site-links.ts';

const FOLDER = 'docs/site';
const site = { origin: 'http://site.test', file: pathToFileURL(join(FOLDER, 'index.html')).href };

const flags = new Command('npm run test:site --')
  .option('--no-build', `check ${FOLDER} as it is`)
  .parse()
  .opts<{ build: boolean }>();

/** Opens the home page offline. The site's files are served from disk, and any other request is recorded as a fault. */
async function openStartPage(browser: Browser, faults: string[]): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.on('pageerror', (error) => faults.push(String(error)));
  await page.route(/^https?:/, (route) => {
    const { href, origin, pathname } = new URL(route.request().url());
    const path = join(FOLDER, pathname.replace(/\/$/, '/index.html'));
    if (origin === site.origin && existsSync(path)) return route.fulfill({ path });
    faults.push(`it asks for ${href}`);
    return route.abort();
  });
  await page.goto(site.origin);
  await page.waitForFunction(() => '__vue_app__' in document.querySelector('#app')!);
  return page;
}

function printResult(name: string, faults: readonly string[]): boolean {
  console.log(`  ${faults.length === 0 ? 'ok    ' : 'FAILED'}  ${name}`);
  for (const fault of faults.slice(0, 100)) console.log(`          ${fault}`);
  return faults.length === 0;
}

async function main(): Promise<number> {
  if (flags.build) execFileSync('npm', ['run', '--silent', 'site'], { stdio: 'inherit' });
  const { pages, faults } = checkPages(FOLDER);
  let allPassed = printResult(`has no dead link and no raw Markdown in its ${pages} pages`, faults);
  await using browser = await launchChromium();
  if (browser === null) return 2;
  for (const [name, check] of Object.entries(siteChecks)) {
    const found: string[] = [];
    await using page = await openStartPage(browser, found);
    await check(page, site).catch((error: unknown) => found.push(String(error)));
    allPassed = printResult(name, found) && allPassed;
  }
  return allPassed ? 0 : 1;
}

process.exitCode = await main();
