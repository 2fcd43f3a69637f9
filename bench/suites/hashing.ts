import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Case, Suite } from '../harness.ts';
import type { Answer, Question } from '../hashing/subject.ts';
import { peer } from '../peers.ts';

/* Measures lookups of 65,536 distinct 16-character keys, and the build time. Rings have 160 virtual nodes per node. */
const COUNTS = [10, 100, 1000];

/** One placement algorithm in a child process, which starts on first use. */
class Subject {
  readonly #name: string;
  #process: ChildProcess | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  async ask(question: Omit<Question, 'subject'>): Promise<number> {
    this.#process ??= fork(fileURLToPath(new URL('../hashing/subject.ts', import.meta.url)), {
      execArgv: [...process.execArgv, '--no-deprecation'],
    });
    const answered = once(this.#process, 'message') as Promise<[Answer]>;
    this.#process.send({ subject: this.#name, ...question });
    const [answer] = await answered;
    if (typeof answer !== 'number') throw new Error(`${this.#name}: ${answer.error}`);
    return answer;
  }

  close(): void {
    this.#process?.disconnect();
  }
}

const ring = new Subject('ring');
const maglev = new Subject('maglev');
const rendezvous = new Subject('rendezvous');
const jump = new Subject('jump');
const peers = ['hashring', 'consistent-hash', 'rendezvous-hash', 'jump-gouache'] as const;
const [hashring, consistentHash, rendezvousHash, jumpGouache] = peers.map((name) => new Subject(name)) as [
  Subject,
  Subject,
  Subject,
  Subject,
];

function lookupCase(name: string, subject: Subject, nodes: number, peerName?: string): Case {
  const measure = (seconds: number): Promise<number> => subject.ask({ nodes, what: 'lookup', seconds });
  return {
    name: `${name}, ${nodes} nodes`,
    unit: 'ns/op',
    measure,
    ...(peerName === undefined ? {} : { peer: peer(peerName) }),
  };
}

function buildCase(name: string, subject: Subject, nodes: number, peerName?: string): Case {
  const measure = (seconds: number): Promise<number> => subject.ask({ nodes, what: 'build', seconds });
  return {
    name: `${name} of ${nodes}, built`,
    unit: 'ms',
    measure,
    ...(peerName === undefined ? {} : { peer: peer(peerName) }),
  };
}

const casesFor = (nodes: number): Case[] => [
  lookupCase('ring', ring, nodes),
  lookupCase('ring', hashring, nodes, 'hashring'),
  lookupCase('ring', consistentHash, nodes, 'consistent-hash'),
  lookupCase('Maglev', maglev, nodes),
  lookupCase('rendezvous', rendezvous, nodes),
  lookupCase('rendezvous', rendezvousHash, nodes, 'rendezvous-hash'),
  lookupCase('jump', jump, nodes),
  lookupCase('jump', jumpGouache, nodes, 'jump-gouache'),
  buildCase('ring', ring, nodes),
  buildCase('ring', hashring, nodes, 'hashring'),
  buildCase('ring', consistentHash, nodes, 'consistent-hash'),
  buildCase('Maglev', maglev, nodes),
];

const suite: Suite = () => {
  const all = [ring, maglev, rendezvous, jump, hashring, consistentHash, rendezvousHash, jumpGouache];
  const close = (): void => {
    for (const subject of all) subject.close();
  };
  const point = (seconds: number): Promise<number> => ring.ask({ nodes: 1000, what: 'point', seconds });
  return [...COUNTS.flatMap(casesFor), { name: 'ring of 1000, a point', unit: 'bytes', measure: point, close }];
};

export default suite;
