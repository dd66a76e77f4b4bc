/** The packs that read servers at an address, with an example of such an address. */
export const SERVER_TYPES = [
  { value: "postgresql", label: "PostgreSQL", example: "db.example.org:5432" },
  { value: "mysql", label: "MySQL or MariaDB", example: "db.example.org:3306" },
  { value: "redis", label: "Redis or Valkey", example: "cache.example.org:6379" },
  { value: "nginx", label: "nginx", example: "http://127.0.0.1:8080/stub_status" },
  { value: "haproxy", label: "HAProxy", example: "http://127.0.0.1:8404/stats" },
  { value: "spring-boot", label: "Spring Boot", example: "127.0.0.1:8080" },
];
