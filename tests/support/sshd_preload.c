// Lets sshd run on a machine that is not set up for it. `scripts/tools.sh` preloads this into the server.
//
// Started by root, sshd requires the user `sshd` and the directory /run/sshd, to which it confines the
// process that reads a login. Tests must not create them, and a container may have no mount namespaces. So
// sshd gets `nobody` and EMPTY_DIRECTORY instead.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ORIGINAL(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

static const char *redirect(const char *path) {
    return strcmp(path, "/run/sshd") == 0 ? EMPTY_DIRECTORY : path;
}

struct passwd *getpwnam(const char *name) {
    return ORIGINAL(getpwnam)(strcmp(name, "sshd") == 0 ? "nobody" : name);
}

int stat(const char *path, struct stat *status) {
    return ORIGINAL(stat)(redirect(path), status);
}

int chroot(const char *path) {
    return ORIGINAL(chroot)(redirect(path));
}

// Only root can give a terminal to the group `tty`. If there is no such group, sshd takes the user's group.
struct group *getgrnam(const char *name) {
    return geteuid() != 0 && strcmp(name, "tty") == 0 ? NULL : ORIGINAL(getgrnam)(name);
}
