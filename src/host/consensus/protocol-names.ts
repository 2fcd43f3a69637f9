/** The protocol names. Journal records store the array index, so the order must not change. */
export const PROTOCOLS = ['Raft', 'Zab', 'primary-backup'] as const;

/** One of {@link PROTOCOLS}. */
export type ProtocolName = (typeof PROTOCOLS)[number];
