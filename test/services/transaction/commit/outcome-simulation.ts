/** Runs real `CommitNode`s with overlapping roles under faults, and compares every answer with the participants' data. */
import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { isQuorateError, seededRandom, type NodeId } from '../../../../src/entries/core.ts';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  CommitNode,
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
  type CommitDecision,
  type DecisionLog,
  type DecisionRecord,
  type Participant,
} from '../../../../src/entries/transaction/commit.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import type { Outcomes } from '../../../../src/services/transaction/commit/outcomes.ts';

const NODES = ['a', 'b', 'c', 'd', 'e'];
/** The acceptors, or the nodes that have the decision log. The other nodes coordinate transactions too. */
const CORE = NODES.slice(0, 3);
const TIMING = { prepareTimeoutMs: 300, retryMs: 100 };

const TRANSACTIONS_PER_RUN = 100;

export const CONFIGURATIONS = {
  'two-phase commit': () => twoPhaseCommit(TIMING),
  'two-phase commit with a decision log': (id, decisions) =>
    twoPhaseCommit({ ...TIMING, coordinators: CORE, ...(CORE.includes(id) && { decisions }) }),
  'three-phase commit': () => threePhaseCommit(TIMING),
  'Paxos Commit': () => paxosCommit({ ...TIMING, acceptors: CORE, leaderTimeoutMs: 200 }),
} satisfies Record<string, (id: NodeId, decisions: DecisionLog) => AnyCommitProtocol>;

export type Configuration = keyof typeof CONFIGURATIONS;

/** A read-only participant goes from `reading` to `released`, after which it no longer knows the transaction. */
type Work = 'open' | 'reading' | 'released' | 'prepared' | CommitDecision;

interface Transaction {
  readonly works: Map<NodeId, Work>;
  readonly answers: CommitDecision[];
}

/** One run from a seed. */
export class OutcomeSimulation {
  readonly #clock = new VirtualClock();
  readonly #network = new MemoryNetwork({ clock: this.#clock, latencyMs: 2, codec: messagePackCodec() });
  readonly #stores = new Map(NODES.map((id) => [id, new MemoryStore()]));
  readonly #running = new Map<NodeId, { readonly node: CommitNode; crash(): Promise<void> }>();
  readonly #transactions = new Map<string, Transaction>();
  readonly #decisions = new Map<string, DecisionRecord>();
  readonly #unfinished = new Map<string, DecisionRecord>();
  readonly #violations: string[] = [];
  readonly #configuration: Configuration;
  readonly #random: () => number;
  readonly #forgets: boolean;
  readonly #states = new Map<NodeId, Outcomes>();
  /** Called when a node acts on a decision, which is the worst time for it to crash. */
  #onDecision: (id: NodeId) => void = () => {};

  /** @param forgets - whether nodes evict their histories of commits, and half of the repeated calls set `retry` */
  constructor(configuration: Configuration, seed: number, forgets = false) {
    this.#forgets = forgets;
    this.#configuration = configuration;
    this.#random = seededRandom(seed);
  }

  async run(): Promise<{ committed: number; answers: number; violations: string[] }> {
    for (const id of NODES) await this.#start(id);
    const names = Array.from({ length: TRANSACTIONS_PER_RUN }, (_, i) => `t${i}`);
    const faults = [this.#crashNodes(), this.#cutLinks(), this.#cutLinks(), this.#evictHistories()];
    await Promise.all([...faults, ...names.map((name) => this.#transact(name)), this.#clock.run(12_000)]);
    const totals = { committed: 0, answers: 0, violations: this.#violations };
    const lastAnswers = Promise.all(names.map((name) => this.#commit(name)));
    await this.#clock.run(3000);
    for (const [i, last] of (await lastAnswers).entries()) {
      for (const id of NODES) await Promise.all([this.#lookUp(id, names[i]!), this.#clock.run(0)]);
      const { works, answers } = this.#transactions.get(names[i]!)!;
      const states = new Set([...works.values(), ...answers]);
      states.delete('released');
      // Three-phase commit blocks if its participants split between the two quorums.
      const mayBlock = this.#configuration === 'three-phase commit' && states.has('prepared');
      const isStuck = !mayBlock && (states.has('prepared') || (last === undefined && !this.#forgets));
      if (isStuck || (states.has('committed') && states.size > 1))
        this.#violations.push(`${names[i]}: ${JSON.stringify({ works: [...works], answers, isStuck })}`);
      totals.committed += Number(states.has('committed'));
      totals.answers += answers.length;
    }
    for (const host of this.#running.values()) await host.crash();
    return totals;
  }

  /** Commits a transaction, and retries on random nodes, both during the first call and after it. */
  async #transact(name: string): Promise<void> {
    await this.#delay(4000);
    const works = new Map<NodeId, Work>();
    for (let others = Math.floor(this.#random() * 4); others > 0; others--) {
      const id = this.#anyNode();
      works.set(id, 'ce'.includes(id) && this.#random() < 0.4 ? 'reading' : 'open');
    }
    works.set(this.#anyNode(), 'open');
    const answers: CommitDecision[] = [];
    this.#transactions.set(name, { works, answers });
    const calls = [0, 300, 2000].map(async (maxMs) => {
      await this.#delay(maxMs);
      void this.#delay(60).then(() => this.#lookUp(this.#anyNode(), name));
      await this.#commit(name, maxMs === 0);
    });
    await Promise.all(calls);
  }

  async #lookUp(id: NodeId, name: string): Promise<void> {
    const { answers } = this.#transactions.get(name)!;
    const outcome = await this.#running.get(id)?.node.outcome(name).catch(expectRefusal);
    if (outcome !== undefined && outcome !== 'unknown') answers.push(outcome);
  }

  async #commit(name: string, isFirst = false): Promise<CommitDecision | undefined> {
    const { works, answers } = this.#transactions.get(name)!;
    const node = this.#running.get(this.#anyNode())?.node;
    const answer = await node
      ?.commit(name, [...works.keys()], { retry: this.#forgets && !isFirst && this.#random() < 0.5 })
      .catch(expectRefusal);
    if (answer !== undefined) answers.push(answer);
    return answer;
  }

  /** Ages the histories every 300 ms, as 10,000 other commits would. */
  async #evictHistories(): Promise<void> {
    for (let i = 0; this.#forgets && i < 30; i++) {
      await new Promise<void>((resolve) => void this.#clock.after(300, resolve));
      for (const { remembered, witnessed } of this.#states.values())
        for (const history of [remembered, witnessed])
          if (history) Object.assign(history, { older: { ...history.recent, other: 'committed' }, recent: {} });
    }
  }

  async #crashNodes(): Promise<void> {
    for (let i = 0; i < 12; i++) {
      await this.#delay(300);
      const id = await new Promise<NodeId>((resolve) => {
        this.#onDecision = resolve;
        void this.#delay(100).then(() => resolve(this.#anyNode()));
      });
      await this.#running.get(id)!.crash();
      await this.#delay(400);
      await this.#start(id);
    }
  }

  async #cutLinks(): Promise<void> {
    for (let i = 0; i < 5; i++) {
      await this.#delay(1000);
      const id = this.#anyNode();
      const others = NODES.filter((other) => other !== id && this.#random() < 0.6);
      for (const other of others) this.#network.disconnect(id, other);
      await this.#delay(700);
      for (const other of others) this.#network.connect(id, other);
    }
  }

  async #start(id: NodeId): Promise<void> {
    let isUp = true;
    /** Never resolves after a crash, which loses the operation in progress. */
    const latency = (): Promise<void> => this.#delay(20).then(() => (isUp ? undefined : new Promise<void>(() => {})));
    const journal = new MemoryJournal({ store: this.#stores.get(id)! });
    const append = journal.append.bind(journal);
    let lastAppend = Promise.resolve();
    journal.append = (records) => (lastAppend = Promise.all([lastAppend, latency()]).then(() => append(records)));
    const transport = this.#network.transport(id);
    const protocol: AnyCommitProtocol = CONFIGURATIONS[this.#configuration](id, this.#decisionLog(id, latency));
    const state = protocol.initialState(id) as Outcomes;
    this.#states.set(id, state);
    const node = await CommitNode.open({
      transport,
      journal,
      clock: this.#clock,
      callTimeoutMs: 2000,
      participant: this.#participant(id, latency),
      protocol: { ...protocol, initialState: () => state },
      onError: (error) => void this.#violations.push(String(error)),
      log() {},
    });
    const crash = async (): Promise<void> => {
      isUp = false;
      this.#running.delete(id);
      for (const { works } of this.#transactions.values()) if (works.get(id) === 'open') works.set(id, 'aborted');
      await Promise.all([node.close(), transport.close()]);
    };
    this.#running.set(id, { node, crash });
  }

  #participant(id: NodeId, latency: () => Promise<void>): Participant {
    const change = async (name: string, next: Partial<Record<Work, Work>>): Promise<Work | undefined> => {
      await latency();
      const { works } = this.#transactions.get(name)!;
      const work = next[works.get(id)!];
      if (work !== undefined) works.set(id, work);
      if (work === 'committed') this.#onDecision(id);
      return work;
    };
    return {
      prepare: async (name) => {
        const open = this.#random() < 0.95 ? 'prepared' : 'aborted';
        const work = await change(name, { open, prepared: 'prepared', reading: 'released' });
        if (work === 'released') return 'read-only';
        return work === 'prepared' ? 'yes' : 'no';
      },
      commit: async (name) => void (await change(name, { prepared: 'committed' })),
      abort: async (name) => void (await change(name, { open: 'aborted', prepared: 'aborted', reading: 'aborted' })),
      prepared: () => [...this.#transactions].filter(([, { works }]) => works.get(id) === 'prepared').map(([t]) => t),
    };
  }

  #decisionLog(id: NodeId, latency: () => Promise<void>): DecisionLog {
    return {
      record: async (proposal) => {
        const winner = this.#decisions.get(proposal.transaction) ?? proposal;
        this.#decisions.set(winner.transaction, winner);
        if (winner === proposal && winner.decision === 'committed') this.#unfinished.set(winner.transaction, winner);
        this.#onDecision(id);
        await latency();
        return winner;
      },
      forget: (name) => latency().then(() => void this.#unfinished.delete(name)),
      unfinished: () => latency().then(() => [...this.#unfinished.values()]),
    };
  }

  #anyNode(): NodeId {
    return NODES[Math.floor(this.#random() * NODES.length)]!;
  }

  #delay(maxMs: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.after(Math.floor(this.#random() * maxMs), resolve));
  }
}

function expectRefusal(error: unknown): undefined {
  if ((['timeout', 'closed', 'commit-pending', 'commit-unknown'] as const).some((code) => isQuorateError(error, code)))
    return undefined;
  throw error;
}
