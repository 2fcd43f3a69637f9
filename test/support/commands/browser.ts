import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Browser } from 'playwright-core';
import { build } from 'tsup';
import { WebSocket } from 'ws';
import { launchChromium } from '../../e2e/browser/chromium.ts';
import { checkPlayground } from '../../e2e/browser/playground.ts';
import { report, type Report } from '../../e2e/browser/report.ts';
import type { WebSocketSettings } from '../../e2e/browser/websocket/settings.ts';
import { Site } from '../../e2e/browser/websocket/site.ts';

/** Bundles the program with all that it imports, as one script without modules. */
async function bundle(folder: string): Promise<string> {
  await build({
    entry: { page: 'test/e2e/browser/page.ts' },
    outDir: folder,
    config: false,
    format: 'iife',
    platform: 'browser',
    target: 'es2022',
    noExternal: [/.*/],
    silent: true,
  });
  return readFileSync(join(folder, 'page.global.js'), 'utf8');
}

/** Runs the bundle in a browser context, and resolves with its report as a JSON string. */
type BrowserRunner = (browser: Browser, script: string, settings: WebSocketSettings) => Promise<string>;

const inPage: BrowserRunner = async (browser, script, settings) => {
  const page = await browser.newPage();
  await page.goto(settings.origin);
  await page.addScriptTag({ content: script });
  return page.evaluate(
    (args) => (globalThis as unknown as { report(settings: object): Promise<string> }).report(args),
    settings,
  );
};

const inWorker: BrowserRunner = async (browser, script, settings) => {
  const page = await browser.newPage();
  await page.goto(settings.origin);
  const args = { script, settings };
  return page.evaluate(({ script, settings }) => {
    const worker = new Worker(URL.createObjectURL(new Blob([script], { type: 'text/javascript' })));
    return new Promise<string>((resolve, reject) => {
      worker.onmessage = ({ data }) => resolve(data as string);
      worker.onerror = ({ message }) => reject(new Error(message));
      worker.postMessage(settings);
    });
  }, args);
};

/** Runs `use` with a fresh test site and nodes. */
async function withSite<Result>(use: (settings: WebSocketSettings) => Promise<Result>): Promise<Result> {
  const site = await Site.open();
  try {
    return await use(site.settings);
  } finally {
    await site.close();
  }
}

/** Runs the checks in Node, dialing with `ws` and the page's `Origin` header, as a browser would. */
async function inNode(settings: WebSocketSettings): Promise<Report> {
  class PageWebSocket extends WebSocket {
    constructor(url: string) {
      super(url, { origin: settings.origin });
    }
  }
  const found = await report(settings, { WebSocket: PageWebSocket });
  return JSON.parse(JSON.stringify(found)) as Report; // the same JSON round trip as a page's report
}

/** Prints a browser's report, and returns whether it matches Node's and has no failures. */
function printReport(text: string, expected: Report): boolean {
  if (!text.startsWith('{')) {
    console.log(`  FAILED  ${text}`);
    return false;
  }
  const found = JSON.parse(text) as Report;
  const equal = isDeepStrictEqual(found.findings, expected.findings);
  console.log(`  ${equal ? 'ok    ' : 'FAILED'}  findings as in Node`);
  if (!equal) console.log(`found ${JSON.stringify(found.findings)}\nbut in Node ${JSON.stringify(expected.findings)}`);
  return printKits(found, expected) && equal;
}

/** Prints each kit's results, and returns whether none failed and the same cases passed as in Node. */
function printKits(found: Report, expected = found): boolean {
  const results = found.kits.map(({ implementation, passed, failed }, i) => {
    const good = failed.length === 0 && passed.length > 0 && isDeepStrictEqual(passed, expected.kits[i]?.passed);
    const count = `${passed.length} of ${passed.length + failed.length} cases`;
    console.log(`  ${good ? 'ok    ' : 'FAILED'}  conformance of the ${implementation}: ${count}`);
    for (const { name, reason } of failed) console.log(`          ${name}: ${reason}`);
    return good;
  });
  return results.length === expected.kits.length && results.every((good) => good);
}

async function main(): Promise<number> {
  const browser = await launchChromium();
  if (browser === null) return 2;
  const folder = mkdtempSync(join(tmpdir(), 'quorate-browser-'));
  try {
    const expected = await withSite(inNode);
    console.log('in Node');
    let good = printKits(expected);
    const script = await bundle(folder);
    for (const [context, run] of Object.entries<BrowserRunner>({ page: inPage, worker: inWorker })) {
      console.log(`in a ${context} of Chromium ${browser.version()}`);
      const text = await withSite((settings) => run(browser, script, settings));
      good = printReport(text, expected) && good;
    }
    console.log('the playground, from a folder');
    good = (await checkPlayground(browser, join(folder, 'site'))) && good;
    return good ? 0 : 1;
  } finally {
    await browser.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

process.exitCode = await main();
