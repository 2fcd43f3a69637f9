import { describe, expect, it } from 'vitest';
import type { Clock } from '../../src/core/index.js';
import { withSessions } from '../../src/host/sessions.js';
import { MultiPaxosNode } from '../../src/paxos/index.js';
import { RaftNode } from '../../src/raft/index.js';
import { MemoryJournal } from '../../src/storage/memory.js';
import { MemoryNetwork } from '../../src/transport/memory.js';
import { VirtualTime, withTurns } from '../virtual-time.js';
import { CountingClock } from './counting-clock.js';
import { line, Notebook } from './log-cluster.js';

class PatientNotebook extends Notebook {
  maxApplyDelayMs(): number {
    return 20;
  }
}

describe.each([
  ['Raft', RaftNode],
  ['Multi-Paxos', MultiPaxosNode],
])('a state machine of %s that lets commands wait for 20 ms', (_, Node) => {
  async function start(options: object = {}, clockOf: (clock: Clock) => Clock = withTurns) {
    const time = new VirtualTime();
    const timers = new CountingClock(time.clock);
    const network = new MemoryNetwork();
    const members = { a: null, b: null, c: null };
    const open = async (id: string) => {
      const notebook = new PatientNotebook();
      const parts = { transport: network.transport(id), journal: new MemoryJournal(), stateMachine: notebook };
      return { notebook, node: await Node.open({ ...parts, clock: clockOf(timers), members, ...options }) };
    };
    const all = await Promise.all(Object.keys(members).map(open));
    await time.until(() => all.every(({ node }) => node.status().leader !== null));
    await time.clock.run(1000);
    const leader = all.find(({ node }) => node.status().role === 'leader')!;
    const follower = all.find((member) => member !== leader)!;
    /** Proposes a line each 4 ms: too slowly for notices of the commit index to wait. */
    const write = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        void leader.node.propose(line(String(i)));
        await time.clock.run(4);
      }
    };
    return { time, timers, all, leader, follower, write };
  }

  it('gets all lines of a busy log in order, in few batches on a follower', async () => {
    const { time, leader, follower, write } = await start();
    await write(100);
    await time.clock.run(20);
    expect(follower.notebook.lines).toEqual(leader.notebook.lines);
    expect(follower.notebook.batches.length).toBeLessThan(50);
  });

  it.each([{}, { maxApplyBytes: 1 }])('is never further behind than that, with %j', async (options) => {
    const { leader, follower, write } = await start(options);
    const lags: number[] = [];
    for (let i = 0; i < 100; i++) {
      await write(1);
      lags.push(leader.notebook.lines.length - follower.notebook.lines.length);
    }
    expect(Math.max(...lags)).toBeLessThanOrEqual(20 / 4);
  });

  it('gets each line of a calm log at once', async () => {
    const { time, follower, write } = await start();
    for (let lines = 1; lines <= 4; lines++) {
      await write(1);
      expect(follower.notebook.lines).toHaveLength(lines);
      await time.clock.run(20);
    }
  });

  it('gets each line at once where it was proposed', async () => {
    const { leader, write } = await start();
    await write(10);
    expect(leader.notebook.batches).toHaveLength(10);
  });

  it('gets each line at once when time is virtual', async () => {
    const { follower, write } = await start({}, (clock) => clock);
    await write(10);
    expect(follower.notebook.batches).toHaveLength(10);
  });

  it('leaves no timer when its node is closed while lines wait', async () => {
    const { time, timers, all, follower, write } = await start();
    await write(2);
    expect(follower.notebook.lines).toHaveLength(1);
    await Promise.all([...all.map(({ node }) => node.close()), time.clock.run(1)]);
    expect(timers.armed).toBe(0);
  });

  it('gets the lines that wait as soon as a read needs them', async () => {
    const { time, follower, write } = await start();
    await write(3);
    expect(follower.notebook.lines).toHaveLength(1);
    let seen = 0;
    void follower.node.read().then(() => (seen = follower.notebook.lines.length));
    await time.clock.run(1);
    expect(seen).toBe(3);
  });
});

it('sessions let commands wait as long as the state machine inside does', () => {
  expect(withSessions(new PatientNotebook()).maxApplyDelayMs!()).toBe(20);
  expect(withSessions(new Notebook()).maxApplyDelayMs).toBeUndefined();
});
