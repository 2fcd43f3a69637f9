import { Authority } from './certificates.js';

export const authority = await Authority.create('an authority');
