import type { History, SequentialModel } from '../../../src/entries/testing.ts';

/** A client operation on a string register. */
export type TextInput =
  | { readonly op: 'read' | 'delete'; readonly key: string }
  /** Appends a unique token (`piece`). */
  | ({ readonly op: 'append' } & TokenWrite)
  /** Replaces the string `from` with the token. Rejected if the register holds another value. */
  | ({ readonly op: 'swap'; readonly from: string | null } & TokenWrite);

interface TokenWrite {
  readonly key: string;
  readonly piece: string;
  /**
   * The register's value just after this operation, if another operation observed it. See {@link withInferredResults}.
   */
  readonly behind?: string;
}

/** An operation's result: the value afterwards, and whether the operation was rejected because of that value. */
export interface TextOutput {
  /** `undefined` if the reply did not include the value. */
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

/** A sequential model of string registers. Each reply has the whole string, which exposes lost and repeated changes. */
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
 * Infers the results of operations with unknown outcome from later replies. Every reply has the whole string and tokens
 * are unique, so the value after a token's operation is known. Operations whose token was never observed are dropped.
 * Without this, the checker has far too many orders to try.
 */
export function withInferredResults(history: History<TextInput, TextOutput>): History<TextInput, TextOutput> {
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
    const hasResult = outcome === 'ok' && operation.output.text !== undefined;
    if (outcome === 'failed' || hasResult || !('piece' in input)) return [operation];
    const behind = seen.get(input.piece);
    if (behind === undefined) return outcome === 'ok' ? [operation] : [];
    return [{ ...operation, input: { ...input, behind } }];
  });
}
