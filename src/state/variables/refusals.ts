export const variableRefusals = {
  variable_in_use: [409, 'Jobs use this variable: remove it from these jobs first.'],
} as const;
