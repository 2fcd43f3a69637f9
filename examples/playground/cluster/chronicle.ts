import type { NodeId } from 'quorate/core';
import type { Entry, RaftOutput, RaftRecord, Refusal, Role } from 'quorate/raft/core';
import type { Action } from './actions.ts';
import { durableLog } from './durable-log.ts';
import { valueOf, type Server } from './server.ts';

/** An event shown in the feed. */
export type Event =
  | { readonly type: 'acted'; readonly action: Action }
  | { readonly type: 'role'; readonly node: NodeId; readonly role: Role; readonly term: number }
  | { readonly type: 'committed'; readonly node: NodeId; readonly value: number; readonly index: number }
  | { readonly type: 'replaced'; readonly node: NodeId; readonly value: number; readonly index: number }
  | { readonly type: 'refused'; readonly node: NodeId; readonly reason: Refusal; readonly leader: NodeId | null }
  | { readonly type: 'membersChanged' | 'denied'; readonly node: NodeId };

/** An {@link Event} and its simulated time in milliseconds. */
export interface TimedEvent {
  readonly at: number;
  readonly event: Event;
}

/** The oldest events are dropped beyond this limit. */
const MAX_EVENTS = 300;

/** Records a cluster's notable events, omitting routine traffic. */
export class EventLog {
  readonly events: TimedEvent[] = [];
  /** The total number of events, including dropped events. */
  count = 0;
  readonly #roles = new Map<NodeId, Role>();
  /** The index of the last entry written by each server. */
  readonly #lastIndexes = new Map<NodeId, number>();
  #commitIndex = 0;

  acted(at: number, action: Action): void {
    this.#add(at, { type: 'acted', action });
  }

  /** Records an output of a server's Raft machine. */
  happened(at: number, { id: node }: Server, output: RaftOutput): void {
    switch (output.type) {
      case 'role': {
        const { role, term } = output;
        const before = this.#roles.get(node) ?? 'follower';
        this.#roles.set(node, role);
        if (role !== before && (role !== 'follower' || before === 'leader'))
          this.#add(at, { type: 'role', node, role, term });
        return;
      }
      case 'apply':
        return this.#recordCommits(at, node, output.entries);
      case 'refused':
        return this.#add(at, { type: 'refused', node, reason: output.reason, leader: output.leader });
      case 'membersChanged':
      case 'denied':
        return this.#add(at, { type: output.type, node });
      default:
    }
  }

  #recordCommits(at: number, node: NodeId, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index <= this.#commitIndex) continue; // already recorded for another server
      this.#commitIndex = entry.index;
      const value = valueOf(entry);
      if (value !== null) this.#add(at, { type: 'committed', node, value, index: entry.index });
    }
  }

  /** Called before a server writes records, to detect entries that a new leader overwrites. */
  written(at: number, server: Server, records: readonly RaftRecord[]): void {
    const indexes = records.flatMap((record) => ('index' in record ? [record.index] : []));
    if (indexes.length === 0) return;
    const first = Math.min(...indexes);
    if (first <= (this.#lastIndexes.get(server.id) ?? 0)) {
      for (const entry of durableLog([...server.disk.records, ...server.disk.pending()]).slice(first - 1)) {
        const value = valueOf(entry);
        if (value !== null) this.#add(at, { type: 'replaced', node: server.id, value, index: entry.index });
      }
    }
    this.#lastIndexes.set(server.id, indexes.at(-1)!);
  }

  #add(at: number, event: Event): void {
    this.events.push({ at, event });
    if (this.events.length > MAX_EVENTS) this.events.shift();
    this.count++;
  }
}
