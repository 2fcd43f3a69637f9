// Vitest runs this before each test file; what it imports runs once in each worker.
import './register.js';
import { disableAsyncStorages } from './async-storages.js';

disableAsyncStorages();
