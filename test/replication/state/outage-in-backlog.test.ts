import { expect, it, onTestFinished } from 'vitest';
import { counter, defineState, map, openReplica, schedule } from '../../../src/entries/state.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const ids = ['a', 'b', 'c'];
const TIMERS = 6000;

it.each(['reconnect', 'restart'])(
  'queries wait for what is overdue if an outage begins amid many due timers, and the members %s',
  async (recovery) => {
    const time = new VirtualTime();
    const { clock } = time;
    let [runs, isCut] = [0, false];
    const transports = new Map<string, ReturnType<typeof createTransport>>();
    /** A cut lets the packets that are under way arrive, so that a part of the backlog is replicated. */
    const connect = (id: string) => {
      const transport = createTransport({
        id,
        address: id,
        cluster: 'test',
        maxMessageBytes: 8_000_000,
        send(packet, to) {
          if (!isCut) clock.after(1, () => transports.get(to.id)?.receive(packet));
        },
      });
      transports.set(id, transport);
      return transport;
    };
    const state = defineState(
      { ticks: counter(), leases: map<string, boolean>(), timers: schedule() },
      {
        plan({ timers, leases }) {
          for (let n = 0; n < TIMERS; n++) timers.add('tick', [], { delayMs: 3000 });
          leases.set('lease', true, { ttlMs: 20_000 });
        },
        tick({ ticks }) {
          ticks.add(1);
          if (++runs === 2500) isCut = true;
        },
      },
      { read: ({ ticks, leases }) => [ticks.value, leases.has('lease')] },
    );
    const members = Object.fromEntries(ids.map((id) => [id, id]));
    const stores = ids.map(() => new MemoryStore());
    const open = async (id: string) => {
      const at = ids.indexOf(id);
      const parts = { transport: connect(id), journal: new MemoryJournal({ store: stores[at]! }) };
      const replica = await openReplica({ ...parts, members, state, clock, seed: at, log() {}, onError() {} });
      onTestFinished(() => time.settled(replica.close()));
      return replica;
    };
    let replicas = await Promise.all(ids.map(open));
    await time.settled(replicas[0]!.state.plan());
    const leader = replicas[0]!.status().leader;
    await clock.run(4000);

    const stop = (replica: (typeof replicas)[number]) =>
      time.settled(replica.close().then(() => replica.transport.close()));
    const survivors = ids.filter((id) => id !== leader);
    for (const replica of replicas) if (recovery === 'restart' || replica.transport.id === leader) await stop(replica);
    await clock.run(40_000);
    isCut = false;
    replicas =
      recovery === 'restart'
        ? await Promise.all(survivors.map(open))
        : survivors.map((id) => replicas[ids.indexOf(id)]!);
    const answers = await time.settled(Promise.all(replicas.map((replica) => replica.state.read())));
    expect(answers).toEqual(survivors.map(() => [TIMERS, false]));
  },
);
