import { describe, expect, it } from 'vitest';
import { MAX_MEMBERS } from '../../src/entries/host.ts';
import {
  configurationEntry,
  configurationOf,
  entries,
  Group,
  formatConfiguration,
  membersOf,
  Server,
  type StepResult,
} from './script.ts';

/** The configurations that a turn appended. */
function appended(taken: StepResult): string[] {
  return taken.writes.flatMap((record) => (record.type === 'configuration' ? [formatConfiguration(record.data)] : []));
}

/** All configurations in a server's log, including the initial configuration. */
function history({ state }: Server): string[] {
  return state.configurations.map(({ configuration }) => formatConfiguration(configuration));
}

function voters(...ids: string[]) {
  return { type: 'set', voters: membersOf(ids), learners: [] } as const;
}

const add = (id: string, as: 'voter' | 'learner' = 'voter') => {
  return { type: 'add', member: { id, address: null }, as } as const;
};
const remove = (member: string) => ({ type: 'remove', member }) as const;

/** A group of members, led by the first, plus `others` with no configuration. */
function cluster(members: readonly string[], ...others: readonly string[]): Group {
  const servers = members.map((id) => new Server(id, { members }));
  const group = new Group(...servers, ...others.map((id) => new Server(id, { members: [] })));
  group.campaign(members[0]!);
  return group;
}

describe('a membership change (section 6; thesis, chapter 4)', () => {
  it('adds a voter as a learner first, and replicates both steps', () => {
    const group = cluster(['a', 'b', 'c'], 'd');
    group.command('a', { type: 'changeMembers', id: 7, change: add('d') });
    group.heartbeat('a');
    for (const id of ['a', 'b', 'c']) {
      expect(history(group.servers.get(id)!)).toEqual(['a b c', 'a b c +d', 'a b c d']);
    }
    expect(formatConfiguration(group.servers.get('d')!.configuration)).toBe('a b c d');
    expect(group.outputsOf('a', 'membersChanged')).toMatchObject([{ id: 7 }]);
  });

  it('removes a single voter in one step', () => {
    expect(appended(new Server('a').lead().change(remove('c')))).toEqual(['a b']);
  });

  it('removes two voters through a joint configuration, which it leaves automatically', () => {
    const server = new Server('a', { members: ['a', 'b', 'c', 'd', 'e'] }).lead();
    expect(appended(server.change(voters('a', 'b', 'c')))).toEqual(['a b c|a b c d e']);
    server.stored();
    server.accept('b');
    expect(appended(server.accept('c'))).toEqual(['a b c']);
  });

  it('replaces all servers by others, without waiting for a heartbeat', () => {
    const group = cluster(['a', 'b', 'c'], 'd', 'e');
    group.command('a', { type: 'changeMembers', id: 1, change: voters('d', 'e') });
    expect(group.outputsOf('a', 'membersChanged')).toHaveLength(1);
    const leaders = ['d', 'e'].filter((id) => group.servers.get(id)!.state.role === 'leader');
    expect(leaders).toHaveLength(1);
    expect(formatConfiguration(group.servers.get(leaders[0]!)!.configuration)).toBe('d e');
  });

  it('takes effect on the leader as soon as it is appended', () => {
    const server = new Server('a').lead();
    server.change(remove('c'));
    server.stored();
    server.accept('c');
    expect(server.state.commitIndex).toBe(1);
    server.accept('b');
    expect(server.state.commitIndex).toBe(2);
  });

  it('takes effect on a follower as soon as it is appended', () => {
    const server = new Server('a', { log: [1] });
    server.append('b', { entries: [configurationEntry(2, 1, configurationOf(['a', 'b', 'c', 'd', 'e']))] });
    server.stored();
    expect(server.passToWake().sent('preVote')).toHaveLength(4);
  });

  it('is complete when its last configuration is committed, not before', () => {
    const server = new Server('a').lead();
    expect(server.change(remove('c'), 5).outputsOf('membersChanged')).toEqual([]);
    expect(server.stored().outputsOf('membersChanged')).toEqual([]);
    expect(server.accept('b').outputsOf('membersChanged')).toEqual([{ type: 'membersChanged', id: 5, index: 2 }]);
  });

  it('completes immediately, without a write, if nothing changes', () => {
    const server = new Server('a').lead();
    for (const change of [add('b'), remove('x'), voters('c', 'b', 'a')]) {
      const taken = server.change(change);
      expect(taken.writes).toEqual([]);
      expect(taken.outputsOf('membersChanged')).toHaveLength(1);
    }
  });

  it("can update a member's address", () => {
    const server = new Server('a').lead();
    server.change({ type: 'add', member: { id: 'b', address: 'there' }, as: 'voter' });
    expect(server.configuration).toEqual({ ...configurationOf(['a', 'c']), voters: [{ id: 'a', address: null }, { id: 'b', address: 'there' }, { id: 'c', address: null }] }); // prettier-ignore
  });

  it('moves leadership when the only voter is replaced', () => {
    const group = cluster(['a'], 'b');
    group.command('a', { type: 'changeMembers', id: 1, change: voters('b') });
    const b = group.servers.get('b')!;
    expect(formatConfiguration(b.configuration)).toBe('b');
    expect(b.state.role).toBe('leader');
  });

  it("completes with the leader's own write if the leader is the only remaining voter", () => {
    const server = new Server('a', { members: ['a', 'b'] }).lead();
    server.change(remove('b'));
    expect(server.stored().outputsOf('membersChanged')).toHaveLength(1);
  });
});

describe('at most one uncommitted configuration', () => {
  it('a second change is refused while one is in progress', () => {
    const server = new Server('a').lead();
    server.change(add('d'), 1);
    const refused = { type: 'refused', id: 2, reason: 'changing', leader: 'a' };
    expect(server.change(remove('b'), 2).outputsOf('refused')).toEqual([refused]);
  });

  it('a second change waits for the entry of a cancelled change to commit', () => {
    const server = new Server('a').lead();
    server.change(remove('c'), 1);
    server.command({ type: 'cancelChange', id: 1 });
    expect(appended(server.change(remove('b'), 2))).toEqual([]);
    server.stored();
    expect(appended(server.accept('b'))).toEqual(['a']);
  });

  it('each step of a change waits for the previous step to commit', () => {
    const server = new Server('a').lead();
    expect(appended(server.change(add('d')))).toEqual(['a b c +d']);
    server.stored();
    expect(appended(server.accept('d'))).toEqual([]); // `d` is not a voter, so the entry is not committed yet
    expect(appended(server.accept('b'))).toEqual(['a b c d']);
  });

  it('a new change is accepted once the previous change is complete', () => {
    const server = new Server('a').lead();
    server.change(remove('c'), 1);
    server.stored();
    server.accept('b');
    expect(appended(server.change(remove('b'), 2))).toEqual(['a']);
  });
});

describe('a new leader', () => {
  it('changes no members before an entry of its own term is committed (Ongaro, raft-dev, 2015)', () => {
    const server = new Server('a', { log: [1] });
    server.elect();
    expect(appended(server.change(remove('c')))).toEqual([]);
    server.stored();
    expect(appended(server.accept('b', 1))).toEqual([]); // a majority has the entry of the older term
    expect(appended(server.accept('b', 2))).toEqual(['a b']);
  });

  it('loses no committed entry when two leaders change the same four servers (raft-dev example)', () => {
    const servers = ['s1', 's2', 's3', 's4', 's5'];
    const options = { members: servers.slice(0, 4), learners: ['s5'] };
    const group = new Group(...servers.map((id) => new Server(id, options)));
    const [s1, s2, , s4] = [...group.servers.values()];
    group.campaign('s1');
    // s1 adds s5, and replicates that to s5 only.
    group.isolate('s2', 's3', 's4');
    group.command('s1', { type: 'changeMembers', id: 1, change: add('s5') });
    expect(formatConfiguration(s1!.configuration)).toBe('s1 s2 s3 s4 s5');
    // s2 leads with the votes of s3 and s4, and replicates its first entry to s3 only. It is asked to remove s1.
    group.heal();
    group.isolate('s1', 's5');
    group.lose = ({ to, message }) => to === 's4' && message.type === 'appendEntries';
    group.campaign('s2');
    expect(s2!.state).toMatchObject({ role: 'leader', currentTerm: 2 });
    group.command('s2', { type: 'changeMembers', id: 2, change: remove('s1') });
    // Two of the three remaining servers have the entry, so appending the removal would have committed it.
    expect(s2!.state.commitIndex).toBe(1);
    expect(formatConfiguration(s2!.configuration)).toBe('s1 s2 s3 s4 +s5');
    // s1 leads again with the votes of s4 and s5, a majority of five.
    group.heal();
    group.isolate('s2', 's3');
    group.settle('s1', s1!.pass(200));
    for (let i = 0; i < 3 && s1!.state.role !== 'leader'; i++) group.campaign('s1');
    expect(s1!.state).toMatchObject({ role: 'leader', currentTerm: 3, commitIndex: 3 });
    group.heal();
    group.heartbeat('s1');
    for (const server of group.servers.values()) {
      expect(server.terms).toEqual([1, 1, 3]);
      expect(formatConfiguration(server.configuration)).toBe('s1 s2 s3 s4 s5');
    }
    expect(group.outputsOf('s2', 'refused')).toMatchObject([{ id: 2, reason: 'notLeader' }]);
    expect(s4!.state.commitIndex).toBe(3);
  });

  it('automatically leaves an inherited joint configuration', () => {
    const server = new Server('a', { members: ['a', 'b', 'd'], outgoing: ['a', 'b', 'c'], log: [1] });
    server.elect();
    server.stored();
    expect(appended(server.accept('b', 1))).toEqual([]);
    expect(appended(server.accept('b', 2))).toEqual(['a b d']);
  });

  it('completes a joint change that the previous leader left unfinished', () => {
    const group = cluster(['a', 'b', 'c'], 'd', 'e');
    group.lose = ({ message }) => message.type === 'appendEntriesReply' && group.servers.get('b')!.state.configurations.length > 2; // prettier-ignore
    group.command('a', { type: 'changeMembers', id: 1, change: voters('b', 'd', 'e') });
    group.heartbeat('a');
    expect(formatConfiguration(group.servers.get('b')!.configuration)).toBe('b d e|a b c');
    group.heal();
    group.isolate('a');
    group.campaign('b');
    expect(group.servers.get('b')!.state.role).toBe('leader');
    group.heartbeat('b');
    for (const id of ['b', 'd', 'e']) expect(formatConfiguration(group.servers.get(id)!.configuration)).toBe('b d e');
  });

  it('does not promote an inherited learner without a request', () => {
    const server = new Server('a', { learners: ['d'] }).lead();
    for (let i = 0; i < 5; i++) {
      expect(appended(server.passToWake())).toEqual([]);
      for (const id of ['b', 'c', 'd']) expect(appended(server.accept(id, 1, server.state.round))).toEqual([]);
    }
  });
});

describe('a membership change whose leader steps down', () => {
  it('is refused if no step was appended', () => {
    const server = new Server('a');
    server.elect(); // and no entry of its term is committed
    server.change(remove('c'), 3);
    const taken = server.append('b', { term: 9 });
    expect(taken.outputsOf('refused')).toMatchObject([{ id: 3, reason: 'notLeader' }]);
    expect(taken.outputsOf('lost')).toEqual([]);
  });

  it('is reported as `lost` if a step was appended, because it may still commit', () => {
    const server = new Server('a').lead();
    server.change(remove('c'), 3);
    const taken = server.append('b', { term: 9, prevLogIndex: 1 });
    expect(taken.outputsOf('lost')).toEqual([{ type: 'lost', id: 3 }]);
    expect(taken.outputsOf('refused')).toEqual([]);
  });

  it('is rolled back when its entry is overwritten', () => {
    const server = new Server('a').lead();
    server.change(remove('c'));
    expect(formatConfiguration(server.configuration)).toBe('a b');
    server.append('b', { term: 9, prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 9) });
    expect(formatConfiguration(server.configuration)).toBe('a b c');
    server.stored();
    expect(server.passToWake().sent('preVote')).toHaveLength(2);
  });

  it('is not resumed when the server is re-elected', () => {
    const server = new Server('a').lead();
    server.change(add('d'));
    server.append('b', { term: 9, prevLogIndex: 1, prevLogTerm: 1, entries: entries(1, 9) });
    server.stored();
    server.lead();
    for (const id of ['b', 'c']) expect(appended(server.accept(id))).toEqual([]);
    expect(server.state.change).toBe(null);
  });
});

describe('a membership change request', () => {
  it('is refused by a follower', () => {
    const server = new Server('a', { log: [1] });
    server.append('b');
    expect(server.change(remove('c')).outputsOf('refused')).toMatchObject([{ reason: 'notLeader', leader: 'b' }]);
  });

  it('is refused during a leadership transfer', () => {
    const server = new Server('a').lead();
    server.command({ type: 'transfer', id: 1, to: 'b' });
    expect(server.change(remove('c'), 2).outputsOf('refused')).toMatchObject([{ id: 2, reason: 'transferring' }]);
  });

  it('is refused if no voter would remain', () => {
    const server = new Server('a', { members: ['a'], learners: ['b'] }).lead();
    for (const change of [remove('a'), add('a', 'learner'), voters()]) {
      expect(server.change(change).outputsOf('refused')).toMatchObject([{ reason: 'invalidChange' }]);
    }
  });

  it(`is refused if old and new members together exceed ${MAX_MEMBERS}`, () => {
    const many = Array.from({ length: MAX_MEMBERS }, (_, i) => `m${i}`);
    const server = new Server('a', { members: ['a'] }).lead();
    expect(server.change(voters(...many)).outputsOf('refused')).toMatchObject([{ reason: 'invalidChange' }]);
    expect(server.change(voters('a', ...many.slice(1))).outputsOf('refused')).toEqual([]);
  });

  it('is refused if it lists a member twice', () => {
    const server = new Server('a').lead();
    for (const list of [
      { voters: ['a', 'b', 'b'], learners: [] },
      { voters: ['a'], learners: ['x', 'x'] },
    ]) {
      const change = { type: 'set', voters: membersOf(list.voters), learners: membersOf(list.learners) } as const;
      expect(server.change(change).outputsOf('refused')).toMatchObject([{ reason: 'invalidChange' }]);
    }
  });
});

describe('cancelChange', () => {
  it('reports the change as `lost` and appends no further steps', () => {
    const server = new Server('a').lead();
    server.change(add('d'), 4);
    server.stored();
    expect(server.command({ type: 'cancelChange', id: 4 }).outputsOf('lost')).toEqual([{ type: 'lost', id: 4 }]);
    for (const id of ['b', 'c', 'd']) expect(appended(server.accept(id))).toEqual([]);
    expect(formatConfiguration(server.configuration)).toBe('a b c +d');
  });

  it('does not stop a change in joint consensus: the leader still appends the final configuration', () => {
    const server = new Server('a', { members: ['a', 'b', 'c', 'd', 'e'] }).lead();
    server.change(voters('a', 'b', 'c'), 4);
    server.command({ type: 'cancelChange', id: 4 });
    server.stored();
    server.accept('b');
    expect(appended(server.accept('c'))).toEqual(['a b c']);
  });

  it('ignores an id that does not match the running change', () => {
    const server = new Server('a').lead();
    server.change(add('d'), 4);
    expect(server.command({ type: 'cancelChange', id: 3 }).outputs).toEqual([]);
    expect(server.state.change).toMatchObject({ id: 4 });
  });

  it('allows a new change to start', () => {
    const server = new Server('a').lead();
    server.change(add('d'), 4);
    server.command({ type: 'cancelChange', id: 4 });
    expect(server.change(remove('d'), 5).outputsOf('refused')).toEqual([]);
  });
});
