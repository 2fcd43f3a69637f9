export const at = (epoch: number, index: number): { epoch: number; index: number } => ({ epoch, index });
