import { rawFrame } from './client-scene.ts';

export const [HEADERS, RST_STREAM, SETTINGS, PING] = [1, 3, 4, 6];
const GOAWAY = 7;

export const words = (...values: number[]): Buffer => Buffer.from(Uint32Array.from(values).buffer).swap32();

export const goAway = (lastId: number, code: number, text = ''): Buffer =>
  rawFrame(GOAWAY, 0, 0, Buffer.concat([words(lastId, code), Buffer.from(text)]));
