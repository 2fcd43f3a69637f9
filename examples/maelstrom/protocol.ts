/** The messages of Maelstrom's protocol. Each is one line of JSON on a node's standard input or output. */

export interface Body {
  readonly type: string;
  readonly [field: string]: unknown;
}

export interface Message {
  readonly src: string;
  readonly dest: string;
  readonly body: Body;
}

/** The error codes that these nodes use. */
export const CODES = {
  timeout: 0,
  notSupported: 10,
  temporarilyUnavailable: 11,
  malformedRequest: 12,
  crash: 13,
  abort: 14,
  keyDoesNotExist: 20,
  preconditionFailed: 22,
} as const;

/** The body of a reply of type `error`. */
export class MaelstromError extends Error {
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }

  /** Whether the request had no effect, and never will. */
  get isDefinite(): boolean {
    return this.code !== CODES.timeout && this.code !== CODES.crash;
  }
}
