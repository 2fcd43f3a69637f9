import { pathToFileURL } from 'node:url';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { buildPlayground } from '../../../scripts/site/playground.ts';

/** Checks of the playground, opened from the file system. Each throws on failure. */
const checks: Readonly<Record<string, (page: Page) => Promise<void>>> = {
  async 'elects a leader within ten seconds'(page) {
    await page.getByText(/^\d+ ms\s*n\d leads in term 2$/).waitFor({ timeout: 10_000 });
  },

  async 'elects another one when a key stops the leader'(page) {
    await page
      .getByText(/leads in term 2$/)
      .first()
      .waitFor();
    const leader = await serverWith(page, 'leader').locator('b').innerText();
    await page.keyboard.press(leader.slice(1));
    await page.getByText(`Stopped ${leader}`).waitFor();
    await page.getByText(/Another server leads now/).waitFor();
  },

  async 'reaches every control with the tab key'(page) {
    const controls = await page.evaluate(() => {
      const all = [...document.querySelectorAll('a[href], button:enabled, select, summary, input')];
      return all.filter((one) => one.checkVisibility() && (!one.matches('[type=radio]') || one.matches(':checked')))
        .length;
    });
    const reached = new Set<string>();
    for (let i = 0; i < controls + 5; i++) {
      await page.keyboard.press('Tab');
      reached.add(
        await page.evaluate(() => {
          const focused = document.activeElement!;
          focused.id ||= crypto.randomUUID();
          return focused === document.body ? '' : focused.id;
        }),
      );
    }
    reached.delete('');
    if (reached.size < controls) throw new Error(`${reached.size} of ${controls} controls`);
  },

  async 'obeys each key'(page) {
    await page
      .getByText(/leads in term 2$/)
      .first()
      .waitFor();
    const follower = await serverWith(page, 'follower').first().locator('b').innerText();
    const use = async (tool: string, event: string): Promise<void> => {
      await page.keyboard.press(tool);
      await page.keyboard.press(follower.slice(1));
      await page.getByText(event).first().waitFor();
    };
    await use('p', `Paused ${follower}`);
    await use('p', `Resumed ${follower}`);
    await use('w', `Asked ${follower} to set x`);
    await use('c', 'Cut 4 links');
    await use('c', 'Mended 4 links');
    await use('s', `Stopped ${follower}`);
    await use('s', `Started ${follower}`);
    await use('d', `Emptied the disk of ${follower}`);
    await page.keyboard.press('n');
    await page.getByText('x = 1 is committed').waitFor();
    await page.keyboard.press('a');
    await page.getByText('The members have changed').waitFor();
    await use('r', `Asked to remove ${follower}`);
    await page.keyboard.press('ArrowLeft');
    await page.getByRole('button', { name: 'Play' }).waitFor(); // the simulation is paused
  },

  async 'shows the same run by the same link'(page) {
    const states: string[] = [];
    for (let visit = 0; visit < 2; visit++) {
      await page.goto(
        `${page.url().split('#')[0]}#seed=9&servers=5&end=900&do=220-stop-1,300-cut-2.3-2.4,500-write-4,600-start-1`,
      );
      await page.reload();
      const slider = page.getByRole('slider', { name: 'Time' });
      await slider.press('End');
      await page.getByText('900 ms', { exact: true }).waitFor();
      states.push(await page.locator('.logs').innerText(), await page.locator('.feed').innerText());
    }
    if (states[0] !== states[2] || states[1] !== states[3]) throw new Error(`it showed ${states.join('\nand ')}`);
  },

  async 'shows balancers and a lock'(page) {
    await page.getByRole('link', { name: 'Load balancing' }).click();
    await page
      .getByText(/[1-9]\d* ms for half/)
      .first()
      .waitFor();
    await page.getByRole('link', { name: 'Locks' }).click();
    await page.getByText('49 tickets left').waitFor();
  },
};

function serverWith(page: Page, state: string): ReturnType<Page['locator']> {
  return page.locator('.logs li', { has: page.getByText(new RegExp(`^${state}, term`)) });
}

/**
 * Runs each check on a fresh playground page, with and without reduced motion. Prints the results and returns whether
 * all checks passed.
 */
export async function checkPlayground(browser: Browser, folder: string): Promise<boolean> {
  await buildPlayground(folder);
  const address = pathToFileURL(join(folder, 'index.html')).href;
  let allPassed = true;
  for (const reducedMotion of ['no-preference', 'reduce'] as const) {
    for (const [name, check] of Object.entries(checks)) {
      const page = await browser.newPage({ reducedMotion });
      const errors: Error[] = [];
      page.on('pageerror', (error) => errors.push(error));
      await page.goto(address);
      await check(page).catch((error: unknown) => errors.push(error as Error));
      await page.close();
      console.log(
        `  ${errors.length === 0 ? 'ok    ' : 'FAILED'}  ${name}${reducedMotion === 'reduce' ? ', without motion' : ''}`,
      );
      for (const error of errors.slice(0, 3)) console.log(`          ${error.stack}`);
      allPassed &&= errors.length === 0;
    }
  }
  return allPassed;
}
