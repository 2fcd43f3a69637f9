import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { VERSION } from '../../../src/core/version.ts';
import { inspect, type InspectOptions } from '../../../src/entries/inspect.ts';
import { openInspection, type OpenInspection } from '../../../src/entries/inspect/node.ts';
import { defineState, map, openReplica, type Replica } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { isThorough } from '../../support/budget.ts';
import { findProgram, isInstalled } from '../../support/servers/installed.ts';
import { QueuesFixture, stalledQueues } from '../queues.ts';
import { waitingSagas } from '../sagas.ts';
import { StreamsFixture } from '../streams.ts';
import { TOKEN } from './ask.ts';
import { serve } from './serve.ts';

const state = defineState({ values: map<string, number>() }, {}, {});
const ids = ['a', 'b', 'c'];

/** Starts three members in this process, on the real clock. */
async function startMembers(): Promise<Map<string, Replica>> {
  const network = new MemoryNetwork();
  const members = { a: null, b: null, c: null };
  const opened = ids.map(async (id) => {
    const transport = network.transport(id);
    return [id, await openReplica({ transport, journal: new MemoryJournal(), state, members })] as const;
  });
  const replicas = new Map<string, Replica>(await Promise.all(opened));
  onTestFinished(async () => {
    for (const replica of replicas.values()) await replica.close();
  });
  await Promise.all(Array.from(replicas.values(), (replica) => replica.ready()));
  return replicas;
}

async function open(
  parts: Parameters<typeof openInspection>[0],
  options: InspectOptions = {},
): Promise<OpenInspection> {
  const inspection = await openInspection(parts, options);
  onTestFinished(() => inspection.close());
  return inspection;
}

describe.runIf(isInstalled('chromium'))('inspection page', () => {
  let browser: Browser;
  const pageErrors: string[] = [];

  beforeAll(async () => {
    const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking', '--disable-component-update'];
    browser = await chromium.launch({ executablePath: findProgram('chromium')!, args });
  });
  afterAll(() => browser.close());

  async function visit(url: string): Promise<Page> {
    const page = await browser.newPage();
    page.on('pageerror', (error) => pageErrors.push(String(error)));
    onTestFinished(() => page.close());
    await page.goto(url);
    return page;
  }

  const heading = (page: Page, text: string): Promise<unknown> => page.waitForSelector(`h1:text-is("${text}")`);

  it('shows queues and dead letters with HTML escaped, and retries a job', async () => {
    const scene = new QueuesFixture();
    const mail = await scene.addDeadJobs('mail', [{ to: '<b>ann</b>' }], new Error('<i>no</i> such address'));
    const page = await visit(`${(await open({ jobs: scene.jobs }, { token: TOKEN })).url}#token=${TOKEN}`);
    await heading(page, 'The queue mail has dead jobs.');
    await page.click('.counts summary');
    expect(await page.locator('.counts pre').allTextContents()).toEqual([
      '{"to":"<b>ann</b>"}',
      expect.stringMatching(/^Error: <i>no<\/i> such address\n +at /),
    ]);
    expect(await page.locator('.counts :is(b, i)').count()).toBe(0);
    await page.click('[aria-label="Retry mail 0"]');
    await page.click('dialog .go');
    await heading(page, 'No job is dead, and no queue is paused.');
    expect([(await mail.counts()).waiting, pageErrors]).toEqual([1, []]);
  });

  it('pages through dead jobs, finds one by its id, and retries it from its own page', async () => {
    const scene = new QueuesFixture();
    await scene.addDeadJobs('mail', Array(30).fill('<b>ann</b>'), new Error('<i>no</i>'));
    const page = await visit(`${(await open({ jobs: scene.jobs }, { token: TOKEN })).url}#token=${TOKEN}`);
    await page.click('a:text-is("30")');
    await page.click('text=Next page');
    await page.waitForSelector('text=First page');
    expect(await page.locator('td a').count()).toBe(5);
    await page.fill('#find input', '17');
    await page.click('#find button');
    await page.click('.view .problem a');
    await page.waitForSelector('pre:has-text("<b>ann</b>")');
    expect(new URL(page.url()).search).toBe('?part=jobs&view=job&queue=mail&id=17');
    await page.click('[aria-label="Retry mail 17"]');
    await page.click('dialog .go');
    await page.waitForSelector('dd:text-is("waiting")');
    expect([await page.locator('.view :is(b, i)').count(), pageErrors]).toEqual([0, []]);
  });

  it('links to the timeline of a saga, and to a dead letter', async () => {
    const scene = new StreamsFixture();
    await scene.addDeadLetters('orders', 'mail', ['<b>ann</b>']);
    const { url } = await open({ sagas: (await waitingSagas()).coordinator, streams: scene.streams });
    const page = await visit(url);
    await page.click('text=order-0');
    expect(await page.textContent('.timeline')).toMatch(/^Wait paid pending/);
    await page.goto(`${url}?part=streams&view=group&stream=orders&group=mail`);
    await page.click('dd a');
    await page.click('td a');
    await page.waitForSelector('pre:has-text("<b>ann</b>")');
    expect(pageErrors).toEqual([]);
  });

  it('shows only the worst problem in the headline', async () => {
    const scene = new QueuesFixture();
    await scene.addDeadJobs('mail', [1], new Error('no'));
    const parts = { idle: new QueuesFixture().jobs, jobs: scene.jobs, sagas: (await waitingSagas()).coordinator };
    const page = await visit(`${(await open(parts, { token: TOKEN })).url}#token=${TOKEN}`);
    expect(await page.textContent('#verdict p')).toMatch(/^[^.]*attention/);
    expect(await page.locator('h1').allTextContents()).toEqual(['The queue mail has dead jobs.']);
  });

  it('shows what sagas wait for, and settles a stuck one', async () => {
    const { coordinator } = await waitingSagas();
    const page = await visit(`${(await open({ sagas: coordinator }, { token: TOKEN })).url}#token=${TOKEN}`);
    await page.waitForSelector('td:has-text("event paid until")');
    expect(await page.textContent('.stalled')).toBe('refund-7 needs attention: the <b>account</b> is closed');
    await page.click('[aria-label="Settle refund-7"]');
    await page.click('dialog .go');
    await heading(page, 'No transaction needs attention.');
    expect(pageErrors).toEqual([]);
  });

  it('shows why queues are stalled, and clears a queue', async () => {
    const { jobs } = await stalledQueues();
    const page = await visit(`${(await open({ jobs }, { token: TOKEN })).url}#token=${TOKEN}`);
    await page.waitForSelector('td:text-is("an earlier job of its key")');
    expect(await page.locator('.stalled').count()).toBe(3);
    await page.click('[aria-label="Clear mail"]');
    await page.selectOption('dialog select', 'waiting');
    await page.click('dialog .go');
    await page.waitForSelector('[data-outcome="done"]');
    expect([(await jobs.queue('mail').counts()).waiting, pageErrors]).toEqual([0, []]);
  });

  it.runIf(isThorough)('shows streams, groups and dead letters with HTML escaped, and pauses a group', async () => {
    const scene = new StreamsFixture();
    const group = await scene.addDeadLetters(
      'orders',
      'mail',
      [{ to: '<b>ann</b>' }],
      new Error('<i>no</i> such address'),
    );
    const page = await visit(`${(await open({ streams: scene.streams }, { token: TOKEN })).url}#token=${TOKEN}`);
    await heading(page, 'The group mail of orders has dead letters.');
    await page.click('.dead summary');
    expect(await page.locator('.dead pre').allTextContents()).toEqual([
      '{"to":"<b>ann</b>"}',
      '<i>no</i> such address',
    ]);
    expect(await page.locator('.counts :is(b, i)').count()).toBe(0);
    await page.click('[aria-label="Pause orders mail"]');
    await page.click('dialog .go');
    await page.waitForSelector('td:text-is("mail (paused)")');
    expect([(await group.status()).isPaused, pageErrors]).toEqual([true, []]);
  });

  it('keeps the cluster status up to date as members are killed', async () => {
    const members = await startMembers();
    const inspections = new Map<string, OpenInspection>();
    for (const [id, member] of members) inspections.set(id, await open({ member }));
    const leader = members.get('a')!.status().leader!;
    const [watched, other] = ids.filter((id) => id !== leader) as [string, string];
    const page = await visit(inspections.get(watched)!.url);
    const shown = async (): Promise<string[]> =>
      page.$$eval('[data-member]', (rows) =>
        rows.map((row) => `${row.querySelector('b')?.textContent} ${row.querySelector('.state span')?.textContent}`),
      );

    await heading(page, 'All is well, and 1 more member may fail.');
    expect(await shown()).toEqual(
      ids.map((id) => `${id} Well, ${members.get(id)!.status().role === 'leader' ? 'leads' : 'follows'}`),
    );

    await inspections.get(leader)!.close();
    await members.get(leader)!.close();
    await members.get(leader)!.transport.close();
    await heading(page, `The cluster works without ${leader}, but stops if one more fails.`);
    const next = members.get(watched)!.status().leader!;
    expect(next).not.toBe(leader);
    const says = (id: string): string => (id === leader ? 'Away' : id === next ? 'Well, leads' : 'Well, follows');
    expect(await shown()).toEqual(ids.map((id) => `${id} ${says(id)}`));
    expect(await page.textContent('.voters')).toContain(`${next} leads`);
    await page.waitForSelector(`.events li span:has-text("${next} leads")`);
    await page.waitForSelector(`[data-member="${leader}"] .state time:has-text("since")`);
    expect(await page.textContent(`[data-member="${leader}"] .version`)).toBe(VERSION); // its last reported version

    await inspections.get(other)!.close();
    await members.get(other)!.close();
    await members.get(other)!.transport.close();
    await heading(page, 'The cluster is down: only 1 of 3 voting members is well.');
    await expect.poll(() => members.get(watched)!.status().leader).toBeNull();
  });

  it.runIf(isThorough)(
    'describes a command, asks to confirm, runs it on the chosen member and shows the outcome',
    async () => {
      const members = await startMembers();
      const urls = new Map<string, string>();
      for (const [id, member] of members) urls.set(id, (await open({ member }, { token: TOKEN })).url);
      const leader = members.get('a')!.status().leader!;
      const [watched] = ids.filter((id) => id !== leader);
      const page = await visit(`${urls.get(watched!)}#token=${TOKEN}`);
      expect(await page.waitForFunction(() => location.hash === '')).toBeTruthy();
      await page.click(`[data-steer="${leader}"]`);
      await page.click('dialog button:text-is("Transfer")');
      expect(await page.textContent('dialog')).toContain('Hands leadership to another member.');
      expect(members.get(watched!)!.status().leader).toBe(leader);
      await page.selectOption('dialog select', watched!);
      await page.click('dialog button:text-is("Transfer")');
      await page.waitForSelector('dialog [data-outcome="done"]');
      expect(members.get(watched!)!.status().leader).toBe(watched);
      await page.keyboard.press('Escape');
      await page.waitForSelector(`.voters:has-text("${watched} leads")`);
    },
  );

  it.runIf(isThorough)('shows the size of a store beside its limit', async () => {
    const { node } = (await startMembers()).get('a')!;
    const contents = () => ({ keys: 1200, bytes: 9 << 20, maxBytes: 10 << 20 });
    const store = { node, status: () => node.status(), contents, watch() {} };
    const page = await visit((await open({ store })).url);
    await heading(page, 'The store is 90 % full: delete keys, or raise its limit.');
    expect(await page.textContent('.store:has(meter)')).toBe('The store holds 9 MiB of 10 MiB in 1,200 keys');
  });

  it('sends a command to its own cluster if two clusters have a member with the same id', async () => {
    const [first, second] = [(await startMembers()).get('a')!, (await startMembers()).get('a')!];
    const parts: string[] = [];
    const { url } = await open({ first, second }, { token: TOKEN, onCommand: ({ part }) => void parts.push(part) });
    const page = await visit(`${url}#token=${TOKEN}`);
    await page.click('[aria-label="first"] [data-steer="a"]');
    await page.click('dialog button:text-is("Snapshot")');
    await page.click('dialog .go');
    await expect.poll(() => parts).toEqual(['first']);
  });

  it('offers `force` only after a refused removal, and only for the same member', async () => {
    const members = await startMembers();
    const leader = members.get('a')!.status().leader!;
    const [dead, needed] = ids.filter((id) => id !== leader) as [string, string];
    await members.get(dead)!.close();
    await members.get(dead)!.transport.close();
    const page = await visit(`${(await open({ member: members.get(leader)! }, { token: TOKEN })).url}#token=${TOKEN}`);
    await page.click(`[data-steer="${leader}"]`);
    await page.click('dialog button:text-is("Remove member")');
    expect([await page.inputValue('dialog select'), await page.isVisible('[name="force"]')]).toEqual(['', false]);
    await page.selectOption('dialog select', needed);
    await page.click('dialog button.go');
    await page.waitForSelector(`dialog [data-outcome="failed"]:has-text("${dead} cannot be reached")`);
    await page.check('[name="force"]');
    expect(await page.textContent('dialog button.go')).toBe('Remove member by force');
    await page.selectOption('dialog select', dead);
    expect([await page.textContent('dialog button.go'), await page.isVisible('[name="force"]')]).toEqual([
      'Remove member',
      false,
    ]);
  });

  it.runIf(isThorough)('shows the events of all members, merging identical events into one line', async () => {
    const members = await startMembers();
    const urls = new Map<string, string>();
    for (const [id, member] of members) urls.set(id, (await open({ member })).url);
    const leader = members.get('a')!.status().leader!;
    const [watched, other] = ids.filter((id) => id !== leader) as [string, string];
    await members.get(leader)!.node.transferLeadership(other);
    await members.get(other)!.node.snapshot();
    const page = await visit(urls.get(watched)!);
    await page.waitForSelector(`.events li:has-text("a snapshot covers") small:text-is("on ${other}")`);
    await page.waitForSelector(`.events li:has-text("${other} leads") small:text-is("on a, b, c")`);
  });

  it('marks the data as stale when the server stops responding', async () => {
    const inspection = await open({ part: { status: () => ({}) } });
    const page = await visit(inspection.url);
    await heading(page, 'This process answers.');
    await inspection.close();
    await page.waitForSelector('h1:has-text("does not answer.") + p:has-text("What you see is from")');
  });

  it('escapes HTML in status keys and values', async () => {
    const text = '<img src=x onerror=alert(1)>';
    const page = await visit((await open({ part: { status: () => ({ text, list: [{ [text]: text }] }) } })).url);
    await page.waitForSelector(`dd:text-is("${text}")`);
    expect(await page.$('img')).toBeNull();
  });

  it.runIf(isThorough)('shows ids verbatim, even when they are object keys or part names', async () => {
    const status = {
      lag: { a: 1, 'node-1': 2, EU_West: 3 },
      from: { apiServer: '1' },
      rows: [{ addresses: { nodeB: 'here' }, seen: { 'host-1/web': 4 } }],
      queuedBytes: 2048,
    };
    const page = await visit((await open({ 'shard-a': { status: () => status } })).url);
    const part = page.locator('section:has(td:has-text("here"))');
    expect((await part.locator('h2').textContent())?.trim()).toBe('shard-a');
    const names = ['lag', 'a', 'node-1', 'EU_West', 'from', 'apiServer', 'rows', 'queued'];
    expect(await part.locator('dt').allTextContents()).toEqual(names);
    expect(await part.locator('td').allTextContents()).toEqual(['nodeB here', 'host-1/web 4']);
  });

  it.runIf(isThorough)('runs a command whose name contains reserved URL characters', async () => {
    const commands = { 'cache/clear?#': { description: 'Clears it.', run: () => {} } };
    const { url } = await open({ part: { status: () => ({}), commands } }, { token: TOKEN });
    const page = await visit(`${url}#token=${TOKEN}`);
    await page.click('[data-steer="part"]');
    await page.click('dialog li button');
    await page.click('dialog button.go');
    expect(await page.getAttribute('dialog [data-outcome]', 'data-outcome')).toBe('done');
  });

  it.runIf(isThorough)('fits a phone screen and works with the keyboard alone', async () => {
    const members = await startMembers();
    const page = await visit(`${(await open({ member: members.get('a')! }, { token: TOKEN })).url}#token=${TOKEN}`);
    await page.setViewportSize({ width: 360, height: 640 });
    await page.waitForSelector('[data-member]');
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await page.waitForSelector('dialog[open]');
  });

  it.runIf(isThorough)('polls less often after a minute without problems, and more often after a warning', async () => {
    let level: 'well' | 'warning' = 'well';
    const { url } = await open({
      part: { status: () => ({}), verdict: () => ({ level, verdict: `It is ${level}.` }) },
    });
    const page = await visit('about:blank');
    const pauses: number[] = [];
    await page.exposeFunction('pause', (ms: number) => {
      if (pauses.push(ms) === 31) level = 'warning';
      return pauses.length < 32;
    });
    await page.addInitScript('window.setTimeout = (run, ms) => void pause(ms).then((goesOn) => goesOn && run())');
    await page.goto(url);
    await expect.poll(() => pauses.slice(29)).toEqual([2000, 5000, 2000]);
  });

  it.runIf(isThorough)('closes the event stream while the tab is hidden', async () => {
    const streams: AbortSignal[] = [];
    const inspection = inspect({ part: { status: () => ({}) } }, { token: false });
    const url = await serve(async (request) => {
      if (request.url.endsWith('/events')) streams.push(request.signal);
      return inspection(request);
    });
    const page = await visit(url);
    await heading(page, 'This process answers.');
    const hide = (state: string): Promise<void> =>
      page.evaluate((state) => {
        Object.defineProperty(document, 'visibilityState', { configurable: true, value: state });
        document.dispatchEvent(new Event('visibilitychange'));
      }, state);
    await expect.poll(() => streams.length).toBe(1);
    await hide('hidden');
    await expect.poll(() => streams[0]!.aborted).toBe(true);
    await hide('visible');
    await expect.poll(() => streams.length).toBe(2);
    expect(streams[1]!.aborted).toBe(false);
  });

  it('raised no uncaught errors during the preceding tests', () => {
    expect(pageErrors).toEqual([]);
  });
});
