import { sharedWeakMap } from '../../core/copies.ts';
import type { Transport } from '../../core/transport.ts';

/**
 * The state that all users of one transport share. The module that owns a field declares it by augmenting this
 * interface. Every field is optional.
 */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type -- the owners declare the fields
export interface TransportState {}

/** A table, because a custom transport is the user's object, and may be frozen. */
// eslint-disable-next-line no-restricted-syntax -- users implement transports
const states = /* @__PURE__ */ sharedWeakMap<Transport, TransportState>('transports');

/** Returns the shared state of a transport, and creates it on first use. */
export function transportStateOf(transport: Transport): TransportState {
  return states.getOrInsertComputed(transport, () => ({}));
}
