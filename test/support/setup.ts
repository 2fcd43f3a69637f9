// Vitest loads this file again for each test file. What it imports is loaded once in each worker.
import './package-aliases.ts';
import { prepareFile } from './hooks.ts';

prepareFile();
