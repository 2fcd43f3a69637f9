import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemberChanges, type MemberChangesOptions } from '../../../src/host/log/member-changes.ts';

const members = (ids: string) => [...ids].map((id) => ({ id, address: `${id}:1` }));
const remove = (member: string) => ({ type: 'remove', member }) as const;
const add = (id: string, address = `${id}:1`) => ({ type: 'add', member: { id, address }, role: 'voter' }) as const;
const untilAborted: MemberChangesOptions['submit'] = (_, signal) =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

/** Sets up a as leader of voters a, b and c and learner d. Voter c is down. */
function leader() {
  const clock = new VirtualClock();
  const view = { leader: 'a', silent: ['c'], peers: members('bcd') };
  const submit = vi.fn<MemberChangesOptions['submit']>(async () => {});
  const probeLiveness = vi.fn(async () => ['a', 'b']);
  const changes = new MemberChanges({
    clock,
    submit,
    probeLiveness,
    callTimeoutMs: 1000,
    electionTimeoutMs: 100,
    transport: { id: 'a', status: () => ({ address: 'a:1', peers: view.peers }), setAddress() {} } as never,
    leader: () => view.leader,
    problems: () => [],
    membership: () => ({ voters: members('abc'), learners: members('d') }),
    canReach: ({ voters }, alive) => 2 * voters.filter(({ id }) => alive.includes(id)).length > voters.length,
    diagnostics: () => ({ voters: [...'abc'], silent: view.silent }) as never,
  });
  return { clock, view, submit, probeLiveness, changes };
}

describe('a membership change while a voter is down', () => {
  it.each([
    ['removes the dead voter', remove('c')],
    ["changes the dead voter's address", add('c', 'c:2')],
    ['adds a new voter', add('e')],
  ])('is accepted if it %s', async (_, change) => {
    const { changes, submit } = leader();
    await changes.change(change);
    expect(submit).toHaveBeenCalledOnce();
  });

  it.each([
    ['removes', remove('b'), /\bc cannot be reached/],
    ['moves', add('b', 'b:2'), /and b may not be reachable/],
  ])('is refused if it %s a live voter, unless it is forced', async (_, change, message) => {
    const { changes, submit } = leader();
    await expect(changes.change(change)).rejects.toThrow(message);
    expect(submit).not.toHaveBeenCalled();
    await changes.change(change, { force: true });
    expect(submit).toHaveBeenCalledOnce();
  });

  it("changes a live voter's address only if the voter already responds at the new address", async () => {
    const { changes, view } = leader();
    view.peers[0] = { id: 'b', address: 'b:2' };
    await expect(changes.change(add('b', 'b:2'))).resolves.toBeUndefined();
    await expect(changes.change(add('b', 'd:1'))).rejects.toMatchObject({ code: 'no-live-majority' });
  });

  it('probes liveness again if it depends on a learner that has just stopped responding', async () => {
    const { changes, probeLiveness } = leader();
    probeLiveness.mockResolvedValueOnce(['a', 'b']).mockResolvedValueOnce(['a']);
    await expect(changes.change(add('d'))).rejects.toMatchObject({ code: 'no-live-majority' });
  });

  it('rejects with `not-leader` if the leader changes during the liveness probe', async () => {
    const { changes, view } = leader();
    const change = changes.change(remove('b'));
    view.leader = 'b';
    await expect(change).rejects.toMatchObject({ code: 'not-leader', leader: 'b' });
  });

  it('blocks concurrent changes, even right after an earlier change was cancelled', async () => {
    const { changes, submit } = leader();
    submit.mockImplementationOnce(untilAborted).mockImplementationOnce(untilAborted);
    const begin = () => {
      const end = new AbortController();
      const change = changes.change(remove('c'), { force: true, signal: end.signal });
      return async () => {
        end.abort(new Error('cancelled'));
        await expect(change).rejects.toThrow('cancelled');
      };
    };
    const cancelled = begin()();
    const cancel = begin();
    await cancelled;
    await expect(changes.change(remove('c'))).rejects.toMatchObject({ code: 'change-in-progress' });
    await cancel();
  });

  it('rejects a non-boolean `force`', async () => {
    await expect(leader().changes.change(remove('b'), { force: 'false' as never })).rejects.toMatchObject({
      code: 'invalid-option',
    });
  });

  it('rejects with `not-leader` after a leader change, even while an earlier change is pending', async () => {
    const { changes, view } = leader();
    const earlier = changes.change(remove('c'));
    view.leader = 'b';
    await expect(changes.change(add('e'))).rejects.toMatchObject({ code: 'not-leader', leader: 'b' });
    await earlier;
  });

  it('times out only when a new voter stops responding', async () => {
    const { changes, submit, view, clock } = leader();
    const failed = vi.fn();
    submit.mockImplementation(untilAborted);
    view.silent.push('d');
    changes.change({ type: 'set', voters: members('abce'), learners: members('d') }).catch(failed);
    await clock.run(1250);
    expect(failed).not.toHaveBeenCalled();
    view.silent.push('e');
    await clock.run(150);
    expect(String(failed.mock.lastCall)).toContain('e did not answer for 1000 ms');
  });
});
