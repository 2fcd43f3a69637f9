import { Child } from '../child.ts';
import type { Case, MeasuredCase, Suite } from '../harness.ts';
import { etcdRaft, type EtcdRaft } from '../peers/etcd-raft/run.ts';
import { ENTRIES, LOADS, measureAllocationRate } from '../replicated-core/loads.ts';
import type { CoreQuestion } from '../replicated-core/subject.ts';

const suite: Suite = async () => {
  const peer = await etcdRaft(ENTRIES);
  const pooled = new Subject('pooled');
  const unpooled = new Subject('own');
  const cases = LOADS.flatMap(({ name, flags }): Case[] => {
    const allocated = `${name}, allocated for an entry`;
    return [
      { name, ...pooled.measuring(name, 'ops/s') },
      { name, peer: OWN_MEMORY, ...unpooled.measuring(name, 'ops/s') },
      ...(peer === null ? [] : [peerCase(name, 'ops/s', peer, flags)]),
      { name: allocated, ...pooled.measuring(name, 'bytes') },
      ...(peer === null ? [] : [peerCase(allocated, 'bytes', peer, flags)]),
    ];
  });
  return [...cases, { name: 'a payload alone', unit: 'ops/s', peer: 'new Uint8Array', measure: measureAllocationRate }];
};

/** See docs/performance.md, "Small buffers". */
const OWN_MEMORY = 'quorate, new Uint8Array';

/** Runs Raft in one process per allocator, so that the JIT never sees two payload types. */
class Subject {
  readonly memory: NonNullable<CoreQuestion['memory']>;
  readonly #child = new Child<CoreQuestion, number>(new URL('../replicated-core/subject.ts', import.meta.url));

  constructor(memory: NonNullable<CoreQuestion['memory']>) {
    this.memory = memory;
  }

  measuring(load: string, unit: CoreQuestion['unit']): Pick<MeasuredCase, 'unit' | 'measure' | 'close'> {
    const { memory } = this;
    return {
      unit,
      measure: () => this.#child.ask({ load, unit, memory }),
      close: () => this.#child.close(),
    };
  }
}

function peerCase(name: string, unit: 'ops/s' | 'bytes', peer: EtcdRaft, flags: readonly string[]): Case {
  const measure = async (): Promise<number> => {
    const { entriesPerSecond, bytesPerEntry } = await peer.run(flags);
    return unit === 'ops/s' ? entriesPerSecond : bytesPerEntry;
  };
  return { name, unit, peer: peer.name, measure };
}

export default suite;
