import { type Digest } from '../../../../src/services/stream/embedded/tables.ts';

export const digest = (n: number): Digest => [Math.imul(n, 0x9e37_79b1) >>> 0, n, 0];
