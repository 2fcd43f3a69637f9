import { describe } from 'vitest';
import { systemClock } from '../../../src/entries/core.js';
import { type StorePlace } from '../../../src/entries/testing.js';
import { createStore } from '../../../src/services/coordination/create-store.js';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.js';
import { runCases } from '../../tools/testing/conformance/run-cases.js';
import { clientOf } from './owners.js';
import { allStoreCases } from './store-cases.js';

describe('the memory store', () => {
  const place = (): StorePlace => {
    const engine = new MemoryEngine(systemClock);
    return { open: (clock = systemClock) => createStore(clientOf(engine, clock)), remove: () => engine.close() };
  };
  runCases(allStoreCases({ place, maxExpiryDelayMs: 500 }));
});
