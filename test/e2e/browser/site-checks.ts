import type { Page } from 'playwright-core';
import { ERRORS } from '../../../src/core/error-table.ts';

type Check = (page: Page, site: { readonly origin: string; readonly file: string }) => Promise<void>;

const SAMPLE_PAGES = ['', 'guide/raft.html', 'guide/choosing.html', 'api/', 'api/coordination/classes/Mutex.html'];

const MAIN_CALLS = [
  'raft/classes/RaftNode.html#propose',
  'hashing/classes/HashRing.html#get',
  'jobs/interfaces/Queue.html#add',
];

/** Maps a phrase from a row of "Which tool to choose" to the import path that the linked example must use. */
const USE_CASES = {
  'spread keys over caches': 'quorate/hashing',
  'know that a peer died': 'quorate/detector/heartbeats',
  'Raft over my own transport': 'quorate/transport/custom',
  'nightly job': 'quorate/jobs/node',
  'read my own writes on any replica': 'quorate/session-token',
  'one process at a time': 'quorate/coordination',
  'keep my data when a machine fails': 'quorate/state',
  '100 requests a minute': 'quorate/resilience',
  'spread HTTP requests': 'quorate/http',
  'when my transaction commits': 'quorate/transaction',
};

/** Checks of the documentation site. Each starts on the home page and throws on failure. */
export const siteChecks: Readonly<Record<string, Check>> = {
  async 'opens the playground in one click, which leads back to the guides'(page) {
    await page.locator('.actions').getByRole('link', { name: 'Playground' }).click();
    await page.getByRole('link', { name: 'Load balancing' }).waitFor();
    await page.getByRole('link', { name: 'Guides', exact: true }).click();
    await page.getByRole('heading', { name: 'Getting started' }).waitFor();
  },

  async 'finds a class and a guide by search'(page) {
    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByRole('searchbox').fill('HashRing');
    for (const link of ['/api/hashing/classes/HashRing.html', '/guide/hashing.html'])
      await page.locator(`.results a[href^="${link}"]`).first().waitFor();
  },

  async 'finds a qualified name first by search'(page) {
    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByRole('searchbox').fill('RaftNode.open');
    await page.locator('.results li:first-child a[href="/api/raft/classes/RaftNode.html#open"]').waitFor();
  },

  async 'finds the standard terms by search'(page) {
    await page.getByRole('button', { name: 'Search' }).click();
    const guides = {
      'virtual nodes': 'hashing',
      'phi accrual': 'detector',
      'split brain': 'raft',
      'hinted handoff': 'quorum',
      'half-open': 'resilience',
      obliterate: 'job-reference', // only a keyword
    };
    for (const [term, guide] of Object.entries(guides)) {
      await page.getByRole('searchbox').fill(term);
      await page.locator(`.results a[href^="/guide/${guide}.html"]`).first().waitFor();
    }
  },

  async 'finds each error code by search'(page) {
    await page.getByRole('button', { name: 'Search' }).click();
    for (const code of Object.keys(ERRORS)) {
      await page.getByRole('searchbox').fill(code);
      await page.locator(`.results a[href="/guide/errors.html#code-${code}"]`).waitFor();
    }
  },

  async 'shows the import line and an example on the first screen of a class and of a function'(page, { origin }) {
    for (const path of ['coordination/classes/Mutex', 'state/node/functions/openMember']) {
      await page.goto(`${origin}/api/${path}.html`);
      const example = page.locator('pre', { hasText: /import \{.*console\.log/s }).first();
      const { y } = (await example.boundingBox())!;
      if (y > page.viewportSize()!.height - 200) throw new Error(`the example of ${path} begins at ${y} px`);
    }
  },

  async 'shows how to make an object, and its main call, within two screens'(page, { origin }) {
    for (const path of MAIN_CALLS) {
      await page.goto(`${origin}/api/${path}`);
      const top = await page.$eval(':target', (heading) => heading.getBoundingClientRect().top + scrollY);
      if (top > 2 * page.viewportSize()!.height) throw new Error(`${path} begins at ${top} px`);
    }
  },

  async 'fits the screen of a phone'(page, { origin }) {
    await page.setViewportSize({ width: 360, height: 700 });
    for (const path of [...SAMPLE_PAGES, 'playground/index.html']) {
      await page.goto(`${origin}/${path}`);
      const width = await page.evaluate(() => document.documentElement.scrollWidth);
      if (width > 360) throw new Error(`/${path} is ${width} px wide`);
    }
  },

  async 'shows the whole sidebar and the switch of themes on wide screens'(page, { origin }) {
    await page.goto(`${origin}/guide/raft.html`);
    for (const width of [1280, 1440, 1920]) {
      await page.setViewportSize({ width, height: 800 });
      const rightOf = (selector: string) => page.$eval(selector, (one) => one.getBoundingClientRect().right);
      const isCut = (await rightOf('.VPSidebarItem')) > (await rightOf('.VPSidebar'));
      if (isCut || (await rightOf('.VPNavBarAppearance')) > width) throw new Error(`at ${width} px`);
    }
  },

  async 'stays dark in the playground after the reader chose dark pages'(page) {
    await page.getByRole('switch').click();
    await page.locator('.actions').getByRole('link', { name: 'Playground' }).click();
    await page.getByRole('link', { name: 'Load balancing' }).waitFor();
    await page.waitForFunction(() => getComputedStyle(document.body).backgroundColor === 'rgb(27, 27, 31)');
  },

  async 'leads from each of ten needs to a program in two clicks'(page, { origin }) {
    for (const [need, module] of Object.entries(USE_CASES)) {
      await page.goto(origin);
      await page.getByRole('link', { name: 'Find your tool' }).click();
      await page.getByRole('row', { name: need }).first().getByRole('link').first().click();
      await page
        .locator('pre', { hasText: `from '${module}'` })
        .first()
        .waitFor();
    }
  },

  async 'can be read from a folder, without a server'(page, { file }) {
    await page.goto(file);
    await page.getByRole('link', { name: 'Get started' }).click();
    await page.getByRole('link', { name: 'Load balancers' }).click();
    await page.getByRole('heading', { name: 'Load balancers' }).waitFor();
    await page.waitForFunction(() => getComputedStyle(document.querySelector('.VPSidebar')!).position === 'fixed');
  },
};
