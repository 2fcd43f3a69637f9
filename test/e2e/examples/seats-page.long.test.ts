import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { chromium, type Page } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { findProgram, isInstalled } from '../../support/servers/installed.ts';

/** Runs `serve.ts` unbundled, as a user would. */
function serve() {
  const temporary = mkdtempSync(join(tmpdir(), 'quorate-seats-page-'));
  const child = spawn(process.execPath, ['--conditions=quorate-source', 'examples/seats/serve.ts'], {
    env: { ...process.env, TMPDIR: temporary },
  });
  let stderr = '';
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  // Also waits for the members, which share its stderr.
  const ended = once(child, 'close').then(([code]) => ({ code: code as number | null, stderr }));
  onTestFinished(async () => {
    child.kill();
    await ended;
    rmSync(temporary, { recursive: true });
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const printed = async (pattern: RegExp): Promise<string> => {
    for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
      const [found] = pattern.exec(line.value) ?? [];
      if (found !== undefined) return found;
    }
    throw new Error(`it ended before it printed ${pattern}: ${stderr}`);
  };
  const type = (command: string): void => void child.stdin.write(`${command}\n`);
  return { temporary, ended, printed, type };
}

const waitForLabel = (page: Page, label: string): Promise<void> => page.getByLabel(label, { exact: true }).waitFor();

async function book(page: Page, seat: string): Promise<void> {
  await page.click(`#${seat}`);
  await page.getByText(`Buy ${seat}`).click();
  await page.getByText(`You bought ${seat}.`).waitFor();
}

describe.runIf(isInstalled('chromium'))('the web page of the seats example', () => {
  it("shows another user's bookings, even after a leader crash and an upgrade", { timeout: 300_000 }, async () => {
    const { temporary, ended, printed, type } = serve();
    const origin = await printed(/http:\/\/[\d.:]+/);
    const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'];
    const browser = await chromium.launch({ executablePath: findProgram('chromium')!, args });
    onTestFinished(() => browser.close());
    const pageErrors: string[] = [];
    const visit = async (user: string): Promise<Page> => {
      const page = await browser.newPage();
      page.on('pageerror', (error) => pageErrors.push(String(error)));
      await page.goto(`${origin}/?user=${user}`);
      await waitForLabel(page, 'A1: free');
      return page;
    };
    const [ann, bob] = await Promise.all([visit('Ann'), visit('Bob')]);

    await ann.click('#A1');
    await waitForLabel(bob, 'A1: held, Ann');
    expect(await bob.isDisabled('#A1')).toBe(true);
    await ann.getByText('Buy A1').click();
    await waitForLabel(bob, 'A1: sold, Ann');
    await book(bob, 'B1'); // now both pages follow the leader

    type('kill');
    await printed(/Killed the leader/);
    await book(bob, 'B2');
    await waitForLabel(ann, 'B2: sold, Bob');

    type('start');
    type('release');
    await printed(/c runs release 2/);
    await bob.click('#B3');
    await bob.getByText('Bob may have 2 seats at most').waitFor();
    await book(ann, 'A2');
    await waitForLabel(bob, 'A2: sold, Ann');
    await ann.waitForSelector('#own:text-is("A1, A2")');
    expect(pageErrors).toEqual([]);

    type('quit');
    expect(await ended).toEqual({ code: 0, stderr: '' });
    expect(readdirSync(temporary)).toEqual([]);
  });
});
