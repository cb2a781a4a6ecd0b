export const secretRefusals = {
  secret_in_use: [409, 'Jobs use this secret: remove it from these jobs first.'],
} as const;
