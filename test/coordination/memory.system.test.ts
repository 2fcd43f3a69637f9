import { describe } from 'vitest';
import { createStore } from '../../src/coordination/create-store.js';
import { MemoryEngine } from '../../src/coordination/memory-engine.js';
import { systemClock } from '../../src/core/index.js';
import { storeCases, type StorePlace } from '../../src/testing/index.js';
import { runCases } from '../testing/conformance/run-cases.js';
import { clientOf } from './owners.js';

describe('the memory store', () => {
  const place = (): StorePlace => {
    const engine = new MemoryEngine(systemClock);
    return { open: (clock = systemClock) => createStore(clientOf(engine, clock)), remove: () => engine.close() };
  };
  runCases(storeCases({ place, maxExpiryDelayMs: 500 }));
});
