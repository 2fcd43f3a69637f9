import { Authority } from './certificates.ts';

export const authority = await Authority.create('an authority');
