/** Writes `llms.txt`. Run: npm run docs:index */
import { writeFileSync } from 'node:fs';
import { llmsIndex } from './llms-index.js';

writeFileSync('llms.txt', llmsIndex());
