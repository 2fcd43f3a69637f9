import type { NodeId } from '../../../src/entries/core.ts';
import { create, initialState, type ZabOptions, type ZabState, type Zxid } from '../../../src/entries/zab.ts';
import { voterIdsIn } from '../../../src/raft/leader-log/configuration.ts';
import { lastTerm } from '../../../src/raft/leader-log/log.ts';
import type { ElectionMessage, Notification } from '../../../src/replication/zab/messages.ts';
import { ScriptedGroup, ScriptedServer, type InitialServerState, type StepResult } from '../../raft/script.ts';

/** The effects of one step of a Zab server. */
export type ZabStepResult = StepResult<ElectionMessage>;

/** The voters of a larger ensemble. */
export const FIVE: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e'];

/**
 * A scripted Zab server. Its election timeout is 100 to 200 ms, it resends after 10 ms, and it waits 20 ms for a better
 * vote.
 */
export class Server extends ScriptedServer<ElectionMessage, ZabState, ZabOptions> {
  constructor(id: NodeId, options: InitialServerState & Partial<ZabOptions> = {}) {
    super({ initialState, create }, id, options);
  }

  /** The zxid of the last log entry. */
  get zxid(): Zxid {
    return { epoch: lastTerm(this.state.log), index: this.state.log.lastIndex };
  }

  /** The candidate that this server votes for. */
  get choice(): NodeId | undefined {
    return this.state.election.vote?.leader;
  }

  /** Lets its election timeout pass. */
  timeOut(): ZabStepResult {
    return this.pass(Math.max(0, this.state.timers.election - this.now));
  }

  /** Delivers a notification. By default the sender is `looking` in the same round, with the same history. */
  vote(from: NodeId, leader: NodeId, rest: Partial<Notification> = {}): ZabStepResult {
    const { round } = this.state.election;
    return this.receive(from, { type: 'notification', round, state: 'looking', leader, ...this.zxid, ...rest });
  }

  followerInfo(from: NodeId, acceptedEpoch: number): ZabStepResult {
    return this.receive(from, { type: 'followerInfo', acceptedEpoch });
  }

  /** Delivers `leaderInfo`, by default from a server with the same history. */
  leaderInfo(from: NodeId, newEpoch: number, rest: Partial<Zxid & { isHandover: boolean }> = {}): ZabStepResult {
    return this.receive(from, { type: 'leaderInfo', newEpoch, isHandover: false, ...this.zxid, ...rest });
  }

  /** Delivers `ackEpoch`, by default for the proposed epoch and from a server with the same history. */
  ackEpoch(from: NodeId, rest: Partial<Zxid & { newEpoch: number }> = {}): ZabStepResult {
    return this.receive(from, { type: 'ackEpoch', newEpoch: this.state.currentTerm, ...this.zxid, ...rest });
  }

  /** Begins a round in which all vote for one server. */
  settleOn(leader: NodeId): ZabStepResult {
    this.timeOut();
    return this.#receiveFromVoters('looking', (id) => this.vote(id, leader));
  }

  /** Wins an election, and proposes the next epoch. */
  prospect(): ZabStepResult {
    this.settleOn(this.id);
    return this.#receiveFromVoters('elected', (id) => this.followerInfo(id, this.state.currentTerm));
  }

  elect(): ZabStepResult {
    this.prospect();
    this.stored();
    return this.#receiveFromVoters('prospective', (id) => this.ackEpoch(id));
  }

  /** Delivers a message from each voter in turn, until this server leaves `role`. */
  #receiveFromVoters(role: ZabState['role'], deliver: (id: NodeId) => ZabStepResult): ZabStepResult {
    for (const id of voterIdsIn(this.configuration).filter((other) => other !== this.id)) {
      const result = deliver(id);
      if (this.state.role !== role) return result;
    }
    throw new Error(`${this.id} is still ${role}`);
  }
}

/** A connected group of scripted Zab servers. */
export class Ensemble extends ScriptedGroup<ElectionMessage, Server> {
  /** Lets time pass for all, in steps of 5 ms. */
  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += 5) {
      this.letters.length = 0;
      for (const server of this.servers.values()) server.now += 5;
      for (const server of this.servers.values()) this.settle(server.id, server.step({ type: 'wake' }));
    }
  }

  /** The servers that believe they are the leader. */
  get leaders(): NodeId[] {
    return [...this.servers.values()].filter(({ state }) => state.role === 'leader').map(({ id }) => id);
  }
}

/** The recipients of a step's messages. */
export function receivers({ messages }: ZabStepResult): NodeId[] {
  return messages.map(({ to }) => to);
}
