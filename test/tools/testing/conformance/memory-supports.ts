import type { TransportSupports } from '../../../../src/entries/testing.ts';

/** The capabilities of the memory transport without a codec. */
export const memorySupports: TransportSupports = {
  ordered: true,
  loss: false,
  duplicates: false,
  notices: true,
  addresses: false,
  copies: false,
  checksValues: false,
  queuedMessages: 300,
  reopens: true,
};
