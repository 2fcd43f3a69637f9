import type { History, SequentialModel } from '../../../../src/entries/testing.js';

/** What clients ask of registers that hold texts. */
export type TextInput =
  | { readonly op: 'read' | 'delete'; readonly key: string }
  /** Adds a piece, of which there is only one, to the end. */
  | ({ readonly op: 'append' } & Piece)
  /** Replaces a text by a piece; is rejected where there is another text. */
  | ({ readonly op: 'swap'; readonly from: string | null } & Piece);

interface Piece {
  readonly key: string;
  readonly piece: string;
  /** The text with the piece at its end, where others have seen it: see {@link withHindsight}. */
  readonly behind?: string;
}

/** What they are answered: the text behind the operation, and whether it was rejected because of that. */
export interface TextOutput {
  /** `undefined` where they were told only that it is done. */
  readonly text: string | null | undefined;
  readonly rejected: boolean;
}

/** The change functions. */
export const textChanges = {
  append: (text: string | null, piece: string): string => (text ?? '') + piece,
  swap(text: string | null, { from, piece }: { from: string | null; piece: string }): string {
    if (text !== from) throw new Error(text ?? '');
    return piece;
  },
};

interface Text {
  readonly text: string | null;
}

/** Registers with texts, one after the other: an answer tells the whole text, so lost and repeated changes show. */
export const textModel: SequentialModel<Text, TextInput, TextOutput> = {
  init: () => ({ text: null }),
  step(state, input, output) {
    const next = apply(state, input);
    const { text = next.text, rejected = next.rejected } = output ?? {};
    const expected = 'behind' in input ? input.behind : text;
    const fits = next.text === expected && next.rejected === rejected;
    return fits ? { text: next.text } : null;
  },
  key: ({ text }) => (text === null ? 'absent' : `text ${text}`),
  partition: ({ key }) => key,
  isRead: ({ op }, output) => op === 'read' || output?.rejected === true,
};

function apply({ text }: Text, input: TextInput): Text & TextOutput {
  const rejected = input.op === 'swap' && text !== input.from;
  if (input.op === 'read' || rejected) return { text, rejected };
  if (input.op === 'append') return { text: textChanges.append(text, input.piece), rejected };
  return { text: input.op === 'swap' ? input.piece : null, rejected };
}

/**
 * A history with what later answers tell of pieces of unknown outcome: every answer has the whole text, and a piece is there
 * once, so the text behind it is known. Pieces that nobody has seen explain nothing, and are left out. Without this there are
 * far too many orders to try.
 */
export function withHindsight(history: History<TextInput, TextOutput>): History<TextInput, TextOutput> {
  const seen = new Map<string, string>();
  for (const operation of history) {
    if (operation.outcome !== 'ok') continue;
    const { text } = operation.output;
    for (let end = text?.indexOf('.') ?? -1; end >= 0; end = text!.indexOf('.', end + 1)) {
      const start = text!.lastIndexOf('.', end - 1) + 1;
      seen.set(text!.slice(start, end + 1), text!.slice(0, end + 1));
    }
  }
  return history.flatMap((operation) => {
    const { input, outcome } = operation;
    const isTold = outcome === 'ok' && operation.output.text !== undefined;
    if (outcome === 'failed' || isTold || !('piece' in input)) return [operation];
    const behind = seen.get(input.piece);
    if (behind === undefined) return outcome === 'ok' ? [operation] : [];
    return [{ ...operation, input: { ...input, behind } }];
  });
}
