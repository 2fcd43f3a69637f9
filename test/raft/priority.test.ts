import { describe, expect, it } from 'vitest';
import { Group, Server } from './script.ts';

/** How long servers with a priority wait before they campaign, for many seeds. The election timeout is 100. */
function timeouts(electionPriority: number): number[] {
  return Array.from({ length: 500 }, (_, seed) => new Server('a', { electionPriority, seed }).state.electionTimeout);
}

describe('electionPriority', () => {
  it.each([
    [1, 100],
    [0.5, 150],
    [0, 200],
  ])('a priority of %d gives a timeout of %d ms plus at most one election timeout', (priority, from) => {
    const waits = timeouts(priority);
    expect(Math.min(...waits)).toBeGreaterThanOrEqual(from);
    expect(Math.min(...waits)).toBeLessThan(from + 5);
    expect(Math.max(...waits)).toBeLessThan(from + 100);
    expect(Math.max(...waits)).toBeGreaterThan(from + 95);
  });

  it('defaults to 1, so no server waits two election timeouts', () => {
    expect(Math.max(...Array.from({ length: 500 }, (_, seed) => new Server('a', { seed }).state.electionTimeout))).toBeLessThan(200); // prettier-ignore
  });

  it('a server with priority 1 always campaigns before a server with priority 0', () => {
    expect(Math.max(...timeouts(1))).toBeLessThan(Math.min(...timeouts(0)));
  });

  it('applies to every campaign, not only the first', () => {
    const server = new Server('a', { electionPriority: 0 });
    for (let i = 0; i < 20; i++) {
      server.passToWake();
      expect(server.state.electionTimeout).toBeGreaterThanOrEqual(200);
    }
  });

  it('does not stop a preferred server from voting for another candidate', () => {
    const server = new Server('a', { electionPriority: 1, log: [1] });
    const taken = server.receive('b', {
      type: 'requestVote',
      term: 2,
      lastLogIndex: 1,
      lastLogTerm: 1,
      transfer: false,
    });
    expect(taken.sent('requestVoteReply')).toMatchObject([{ voteGranted: true }]);
  });

  it('does not get a server elected if its log is behind', () => {
    const behind = new Server('a', { electionPriority: 1, log: [1] });
    const group = new Group(behind, ...['b', 'c'].map((id) => new Server(id, { electionPriority: 0, log: [1, 1] })));
    for (let i = 0; i < 5; i++) group.campaign('a');
    expect(behind.state.role).not.toBe('leader');
  });

  it('does not keep other servers from leading while the preferred server is down', () => {
    const group = new Group(...['b', 'c'].map((id) => new Server(id, { electionPriority: 0 })));
    group.campaign('b');
    expect(group.servers.get('b')!.state.role).toBe('leader');
  });

  it('does not let the preferred server depose a healthy leader', () => {
    const group = new Group(new Server('a', { electionPriority: 1 }), new Server('b', { electionPriority: 0 }), new Server('c')); // prettier-ignore
    group.campaign('b');
    const [a, b] = [group.servers.get('a')!, group.servers.get('b')!];
    a.now = b.now;
    group.heartbeat('b');
    expect(a.state.timers.election - a.now).toBeGreaterThanOrEqual(100);
    expect(b.state.role).toBe('leader');
  });
});
