import type { GroupEvent } from '../../../src/entries/membership.js';
import { runOf } from './solo.js';

export const NO_NEWS = { updates: [], events: [] };
export const eventAt = (time: number): GroupEvent => ({
  name: 'e',
  body: new Uint8Array(1),
  origin: 'a',
  run: runOf(100),
  time,
  relays: null,
});
