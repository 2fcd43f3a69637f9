// The journals of three CRDT replicas, of which `a` has absorbed the counter subtotals of its earlier runs. They hold a
// claim, an end marker with witnesses, and a deletion that `b` made between the last claim and its takeover.
import { join } from 'node:path';
import { counter, map } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { assertStored } from './support/stored-format.js';
import { keep, same, temporary, until } from './support/tools.js';

const PAGES = ['home', 'shop', 'help'];
const CLAIM = /\x06claims/;
/** An end marker whose value lists the peers `b` and `c`. */
const WITNESSES = /\x05ended[^]{0,40}\x92\xa1b\xa1c/;
/** `[total, sumStart, [[run of a, ...], ...], lastAdded, origins]` */
const ABSORBED_SUBTOTALS = /\x95[^]{2}[\x91-\x9f]\x94[\xa0-\xbf]a~/;

async function open(network, folder, id) {
  const options = { directory: join(folder, id), cluster: 'takeovers', node: id, segmentBytes: 4096 };
  const journal = await openFileJournal(options);
  const transport = network.transport(id);
  const replica = await openMergeReplica({
    transport,
    journal,
    members: { a: null, b: null, c: null },
    shape: { visits: map(counter()) },
    compareEveryMs: 200,
  });
  const { visits } = replica.data;
  return {
    visits,
    add: (amount) => PAGES.forEach((page) => visits.get(page).add(amount)),
    values: () => PAGES.map((page) => visits.get(page).value),
    flush: () => replica.flush(),
    entries: () => replica.status().entries,
    async close() {
      for (const one of [replica, transport, journal]) await one.close();
    },
  };
}

/**
 * Adds an amount to each counter in a new run of `a`, and waits until that run has absorbed the earlier runs.
 * @param beforeTakeover - gets `b` while it has the claim, which `c` has yet to confirm
 */
async function addInNewRun(folder, amount, total, beforeTakeover) {
  const network = new MemoryNetwork();
  const hasTotal = (one) => one.values().every((value) => value === total);
  const [a, b] = await Promise.all(['a', 'b'].map((id) => open(network, folder, id)));
  a.add(amount);
  await until('the additions arrive', () => hasTotal(b));
  await beforeTakeover?.(b);
  const all = [a, b, await open(network, folder, 'c')];
  await until('each counter has one subtotal', () =>
    all.every((one) => hasTotal(one) && one.entries() === PAGES.length),
  );
  for (const one of all) await one.close();
}

export async function make(folder) {
  const live = temporary();
  const copy = (id) => keep(join(live, id), join(folder, id));
  await addInNewRun(live, 1, 1);
  await addInNewRun(live, 2, 3);
  await addInNewRun(live, 4, 7, (b) => b.flush().then(() => copy('b')));
  for (const id of ['a', 'c']) copy(id);
  const b = await open(new MemoryNetwork(), folder, 'b');
  b.visits.delete('help');
  await b.close();
  assertStored(folder, [CLAIM, WITNESSES, ABSORBED_SUBTOTALS]);
  return {};
}

export async function check(folder) {
  const network = new MemoryNetwork();
  const a = await open(network, folder, 'a');
  same([a.values(), a.entries()], [[7, 7, 7], PAGES.length], 'the counters and their entries');
  a.add(8);
  const all = [a, await open(network, folder, 'b')];
  const hasMerged = (one) => `${one.values()}` === '15,15,8';
  await until('the deletion also removes the absorbed subtotals', () => all.every(hasMerged));
  all.push(await open(network, folder, 'c')); // the next takeover needs its confirmation
  // Without a takeover, each counter would keep at least two entries.
  await until('the new run absorbs the stored subtotals', () => a.entries() < 2 * PAGES.length);
  await until('the takeover changes no value', () => all.every(hasMerged));
}
