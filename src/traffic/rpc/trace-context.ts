import type { Metadata } from './metadata.ts';

/** A call's position in a trace, as in the `traceparent` header of W3C Trace Context. */
export interface TraceContext {
  /** 32 hexadecimal digits, the same for all calls of a trace. */
  readonly traceId: string;
  /** 16 hexadecimal digits that identify this call. */
  readonly spanId: string;
  /** Whether the trace is recorded. */
  readonly sampled: boolean;
  /** Whether the trace id was generated randomly. */
  readonly random: boolean;
}

const TRACEPARENT = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const ZEROS = /^0+$/;

/** Parses a `traceparent` header. Returns `null` if it is invalid, so that a new trace starts. */
export function parseTraceparent(text: string | undefined): TraceContext | null {
  const [, version, traceId = '', spanId = '', flags = '', more] = TRACEPARENT.exec(text ?? '') ?? [];
  if (version === undefined || version === 'ff' || (version === '00' && more !== undefined)) return null;
  if (ZEROS.test(traceId) || ZEROS.test(spanId)) return null;
  const bits = Number.parseInt(flags, 16);
  return { traceId, spanId, sampled: (bits & 1) === 1, random: (bits & 2) === 2 };
}

/** Formats a `traceparent` header. */
export function formatTraceparent({ traceId, spanId, sampled, random }: TraceContext): string {
  return `00-${traceId}-${spanId}-0${Number(sampled) + 2 * Number(random)}`;
}

/** Returns a random hexadecimal id that is not all zeros. `digits` must be a multiple of 8. */
export function randomId(digits: number, random: () => number): string {
  for (;;) {
    let id = '';
    while (id.length < digits)
      id += Math.floor(random() * 2 ** 32)
        .toString(16)
        .padStart(8, '0');
    if (!ZEROS.test(id)) return id;
  }
}

/** A member of `tracestate` (W3C Trace Context level 2, section 3.3), or an empty one. */
const MEMBER = /^[ \t]*([a-z0-9][a-z0-9_*/@-]{0,255}=[ -<>-~]{0,255}[!-<>-~][ \t]*)?$/;
const MAX_MEMBERS = 32;

/**
 * The maximum length of `tracestate`: half of the metadata size limit. The standard requires at least 512 characters.
 */
const MAX_STATE_LENGTH = 4096;

/**
 * Normalises a `tracestate` for propagation, dropping trailing members if it is too long. Returns `undefined` if it is
 * empty or invalid.
 */
export function validTracestate(text: string | undefined): string | undefined {
  const all = text?.split(',') ?? [];
  if (!all.every((member) => MEMBER.test(member))) return undefined;
  const members = all.map((member) => member.trim()).filter((member) => member !== '');
  if (members.length === 0 || members.length > MAX_MEMBERS) return undefined;
  while (members.join(',').length > MAX_STATE_LENGTH) members.pop();
  return members.join(',');
}

/** Returns the caller's trace context. Deletes `tracestate` from the metadata if it or the `traceparent` is invalid. */
export function extractParent(metadata: Metadata): TraceContext | null {
  const parent = parseTraceparent(metadata.traceparent);
  if (metadata.tracestate === undefined) return parent;
  const tracestate = parent === null ? undefined : validTracestate(metadata.tracestate);
  if (tracestate === undefined) delete metadata.tracestate;
  else metadata.tracestate = tracestate;
  return parent;
}
