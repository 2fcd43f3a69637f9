import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { document, MergeState, type MergeUpdates } from '../../../src/entries/merge.ts';

const random = seededRandom(5);

/** The subset of the Yjs API that these tests use. */
interface Yjs {
  readonly Doc: new () => YDoc;
  readonly mergeUpdates: MergeUpdates;
  readonly applyUpdate: (doc: YDoc, update: Uint8Array, origin: unknown) => void;
}

interface YDoc {
  readonly getText: (name: string) => YText;
  readonly on: (event: 'update', listener: (update: Uint8Array, origin: unknown) => void) => void;
}

interface YText {
  readonly insert: (at: number, text: string) => void;
  readonly length: number;
  readonly toString: () => string;
}

/** The subset of the Automerge API that these tests use. */
interface Automerge {
  readonly init: () => Text;
  readonly from: (value: Text) => Text;
  readonly change: (doc: Text, change: (draft: Text) => void) => Text;
  readonly splice: (draft: Text, path: readonly string[], at: number, remove: number, text: string) => void;
  readonly save: (doc: Text) => Uint8Array;
  readonly saveSince: (doc: Text, heads: unknown) => Uint8Array;
  readonly getHeads: (doc: Text) => unknown;
  readonly loadIncremental: (doc: Text, update: Uint8Array) => Text;
}

interface Text {
  readonly text: string;
}

/** Imports without types, so that type checking passes even if the installed packages lag behind the lockfile. */
const load = async <Library>(name: string): Promise<Library> => (await import(name)) as Library;

describe('Yjs documents', () => {
  it('produce deltas under ten times the size of their keystroke updates in a long text', async () => {
    const Y = await load<Yjs>('yjs');
    const [state, doc] = [new MergeState({ text: document(Y.mergeUpdates) }, { id: 'a' }), new Y.Doc()];
    let [made, sent] = [0, 0];
    doc.on('update', (update) => {
      state.data.text.update(update);
      made += update.length;
      sent += state.takeDelta()!.length;
    });
    doc.getText('text').insert(0, 'word '.repeat(20_000));
    made = sent = 0;
    for (let i = 0; i < 1000; i++) doc.getText('text').insert(500 + i, 'x');
    expect(sent).toBeLessThan(10 * made);
  });

  it('converge after concurrent edits, and compact many small updates', async () => {
    const Y = await load<Yjs>('yjs');
    const replicas = ['a', 'b'].map((id) => {
      const state = new MergeState({ text: document(Y.mergeUpdates) }, { id, random });
      const doc = new Y.Doc();
      doc.on('update', (update, origin) => {
        if (origin !== state) state.data.text.update(update);
      });
      return { state, text: doc.getText('text'), doc };
    });
    const [a, b] = replicas;
    const exchange = (): void => {
      for (const [from, to] of [
        [a!, b!],
        [b!, a!],
      ] as const) {
        to.state.merge(from.state.encode());
        Y.applyUpdate(to.doc, to.state.data.text.get()!, to.state);
      }
    };
    a!.text.insert(0, 'one ');
    exchange();
    for (let i = 0; i < 40; i++) replicas[i % 2]!.text.insert(replicas[i % 2]!.text.length, `${i} `);
    exchange();
    const [first, second] = replicas.map(({ text }) => String(text));
    expect(first).toBe(second);
    expect(first!.trim().split(' ')).toHaveLength(41);
    expect(a!.state.store.size).toBeLessThan(40);
  });
});

describe('Automerge documents', () => {
  it('converge after concurrent edits, and compact many small updates', async () => {
    const A = await load<Automerge>('@automerge/automerge');
    const merge: MergeUpdates = (updates) =>
      A.save(updates.reduce((doc, update) => A.loadIncremental(doc, update), A.init()));
    const [a, b] = ['a', 'b'].map((id) => new MergeState({ text: document(merge) }, { id, random }));
    const begun = A.from({ text: '' });
    a!.data.text.update(A.save(begun));
    b!.merge(a!.encode());
    for (const { data } of [a!, b!]) {
      let doc = A.loadIncremental(A.init(), data.text.get()!);
      for (let i = 0; i < 20; i++) {
        const heads = A.getHeads(doc);
        doc = A.change(doc, (draft) => A.splice(draft, ['text'], 0, 0, `${i} `));
        data.text.update(A.saveSince(doc, heads));
      }
    }
    a!.merge(b!.encode());
    b!.merge(a!.encode());
    const [first, second] = [a!, b!].map(({ data }) => A.loadIncremental(A.init(), data.text.get()!).text);
    expect(first).toBe(second);
    expect(first!.trim().split(' ')).toHaveLength(40);
    expect(a!.store.size).toBeLessThan(40);
  });
});
