// The part `streams-embedded` with an encrypted journal and encrypted records.
import * as embedded from './streams-embedded.js';

const options = { encryption: { keys: [Buffer.alloc(32, 0xab)] } };

export const make = (folder) => embedded.make(folder, options);
export const check = (folder, expected) => embedded.check(folder, expected, options);
