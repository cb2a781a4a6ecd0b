export const pauseRefusals = {
  pause_not_found: [404, 'The pause does not exist, or has ended: GET /v1/schedule-pauses lists all pauses.'],
} as const;
