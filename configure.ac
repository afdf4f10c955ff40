AC_PREREQ([2.71])
AC_INIT([tripod], [0.3.0])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_SRCDIR([base/err.h])
m4_syscmd([dist/list-sources])
m4_assert(m4_sysval == 0)
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects no-dist-gzip dist-xz -Wall -Wno-portability])
AM_SILENT_RULES([yes])
AC_USE_SYSTEM_EXTENSIONS
AC_PROG_CC
AM_PROG_AR
AC_PROG_RANLIB
AC_CHECK_PROG([PROTOC_C], [protoc-c], [protoc-c])
AS_IF([test -z "$PROTOC_C"], [AC_MSG_ERROR([protoc-c not found (Debian: protobuf-c-compiler)])])
AC_CHECK_PROG([PROTOC], [protoc], [protoc])
AS_IF([test -z "$PROTOC"], [AC_MSG_ERROR([protoc not found (Debian: protobuf-compiler)])])

dnl Language: C17 with GNU attributes; asserts stay on in release builds.
TRIPOD_CFLAGS="-std=gnu17 -fno-strict-aliasing -fno-common -fvisibility=hidden -ffunction-sections -fdata-sections"
TRIPOD_WARN="-Wall -Wextra -Wstrict-prototypes -Wmissing-prototypes -Wshadow -Wpointer-arith -Wvla -Wundef -Wwrite-strings -Wformat=2 -Wno-unused-parameter -Wno-missing-field-initializers"
TRIPOD_LDFLAGS="-Wl,--gc-sections"

AC_ARG_ENABLE([sanitize],
	[AS_HELP_STRING([--enable-sanitize@<:@=address|thread@:>@], [build under ASan and UBSan, or under TSan])],
	[], [enable_sanitize=no])
AS_CASE([$enable_sanitize],
	[no], [],
	[thread], [SAN="-fsanitize=thread -g -O1 -fno-omit-frame-pointer -DTRIPOD_SANITIZE_THREAD=1"],
	[SAN="-fsanitize=address,undefined -fno-sanitize-recover=undefined -g -O1 -fno-omit-frame-pointer -DTRIPOD_SANITIZE_ADDRESS=1"])
AC_SUBST([SAN])
dnl A sanitizer has wrappers for functions of other libraries, such as crypt_r(), so that these libraries would seem unneeded.
AS_IF([test "$enable_sanitize" = no], [TRIPOD_LDFLAGS="$TRIPOD_LDFLAGS -Wl,--as-needed"])
AC_ARG_VAR([EMULATOR], [runs programs of the host system when cross-compiling, such as "qemu-aarch64 -L SYSROOT"])
AC_ARG_ENABLE([coverage], [AS_HELP_STRING([--enable-coverage], [count executed lines, for make coverage])], [], [enable_coverage=no])
AS_IF([test "$enable_coverage" = yes], [COVERAGE="--coverage -fprofile-update=atomic"])
AC_SUBST([COVERAGE])
AC_ARG_ENABLE([werror], [AS_HELP_STRING([--enable-werror], [warnings are errors])], [], [enable_werror=no])
AS_IF([test "$enable_werror" = yes], [TRIPOD_WARN="$TRIPOD_WARN -Werror"])

dnl Hardening, as Debian builds its packages (dpkg-buildflags, hardening=+all), with fortification at level 3
dnl and zeroed local variables. Fortified functions of glibc need
dnl optimization, and the sanitizers have checks of their own in their place.
m4_define([TRIPOD_TRY], [
	saved="$$1"
	AC_MSG_CHECKING([whether $CC takes $2])
	$1="$$1 -Werror $2"
	AC_LINK_IFELSE([AC_LANG_PROGRAM([], [])], [AC_MSG_RESULT([yes]); $3="$$3 $2"], [AC_MSG_RESULT([no])])
	$1="$saved"])
TRIPOD_TRY([CFLAGS], [-fstack-protector-strong], [TRIPOD_CFLAGS])
TRIPOD_TRY([CFLAGS], [-fstack-clash-protection], [TRIPOD_CFLAGS])
TRIPOD_TRY([CFLAGS], [-fcf-protection], [TRIPOD_CFLAGS])
TRIPOD_TRY([CFLAGS], [-mbranch-protection=standard], [TRIPOD_CFLAGS])
AS_IF([test "$enable_sanitize" = no], [
	dnl A variable that is read before it is set then holds zero, not what an earlier call left on the stack.
	dnl With this option, GCC 12.2 of Debian 12 also clears members that have a value (GCC's bug 115527), so a
	dnl program has to show that the compiler is right.
	saved=$CFLAGS
	CFLAGS="$CFLAGS -ftrivial-auto-var-init=zero"
	AC_MSG_CHECKING([whether $CC zeroes local variables correctly])
	AC_RUN_IFELSE([AC_LANG_SOURCE([[
		struct item { char flag; int kind; long rest[5]; };
		#define ROW { { { 1, argc, { 1, 2, 3, 4, 5 } }, { 1, argc, { 1, 2, 3, 4, 5 } } }, 1 }
		int main(int argc, char **argv)
		{
			struct { struct item items[2]; char last; } rows[] = { ROW, ROW, ROW, ROW, ROW, ROW, ROW, ROW };

			for (int i = 0; i < 8; i++)
				if (rows[i].items[0].kind != argc || rows[i].items[1].kind != argc || !rows[i].last)
					return 1;
			return 0;
		}]])],
		[AC_MSG_RESULT([yes]); TRIPOD_CFLAGS="$TRIPOD_CFLAGS -ftrivial-auto-var-init=zero"],
		[AC_MSG_RESULT([no])], [AC_MSG_RESULT([not known when cross-compiling])])
	CFLAGS=$saved
	TRIPOD_TRY([CFLAGS], [-fPIE -pie], [HARDEN_PIE])
	AS_IF([test -n "$HARDEN_PIE"], [TRIPOD_CFLAGS="$TRIPOD_CFLAGS -fPIE"; TRIPOD_LDFLAGS="$TRIPOD_LDFLAGS -pie"])
	AS_CASE([" $CFLAGS "], [*" -O0 "*], [], [*" -O"*], [TRIPOD_CFLAGS="$TRIPOD_CFLAGS -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3"])])
TRIPOD_TRY([LDFLAGS], [-Wl,-z,relro], [TRIPOD_LDFLAGS])
TRIPOD_TRY([LDFLAGS], [-Wl,-z,now], [TRIPOD_LDFLAGS])
dnl Relocations of a position-independent executable in a hundredth of the space. glibc reads them since 2.36, that of Debian 12.
TRIPOD_TRY([LDFLAGS], [-Wl,-z,pack-relative-relocs], [TRIPOD_LDFLAGS])
AC_SUBST([TRIPOD_CFLAGS])
AC_SUBST([TRIPOD_WARN])
AC_SUBST([TRIPOD_LDFLAGS])
dnl automake allows options of the linker among libraries only as substitutions.
AC_SUBST([START_GROUP], ["-Wl,--start-group"])
AC_SUBST([END_GROUP], ["-Wl,--end-group"])

PKG_CHECK_MODULES([UV], [libuv >= 1.44])
PKG_CHECK_MODULES([SQLITE], [sqlite3 >= 3.40])
PKG_CHECK_MODULES([PROTOBUF_C], [libprotobuf-c >= 1.4])
PKG_CHECK_MODULES([NGHTTP2], [libnghttp2 >= 1.52])
PKG_CHECK_MODULES([OPENSSL], [openssl >= 3.0])
PKG_CHECK_MODULES([RAFT], [raft >= 0.22.1 raft < 0.23])
PKG_CHECK_MODULES([URCU], [liburcu-memb])
PKG_CHECK_MODULES([YYJSON], [yyjson >= 0.10])
PKG_CHECK_MODULES([YAML], [yaml-0.1])
PKG_CHECK_MODULES([PCRE2], [libpcre2-8 >= 10.40])
PKG_CHECK_MODULES([LLHTTP], [libllhttp >= 9.1])
PKG_CHECK_MODULES([ZLIB], [zlib])
PKG_CHECK_MODULES([NFTABLES], [libnftables >= 1.0.6])
PKG_CHECK_MODULES([CONNTRACK], [libnetfilter_conntrack >= 1.0.9])
PKG_CHECK_MODULES([LDNS], [ldns >= 1.8])
PKG_CHECK_MODULES([CRYPT], [libcrypt >= 4.4])
# Only their headers: they are loaded when they are first used (base/os/library.h).
PKG_CHECK_MODULES([ARCHIVE], [libarchive >= 3.6])
PKG_CHECK_MODULES([CURL], [libcurl >= 7.88])
PKG_CHECK_MODULES([ISAL], [libisal >= 2.30])
PKG_CHECK_MODULES([SYSTEMD], [libsystemd >= 246])

AC_CONFIG_FILES([Makefile])
AC_OUTPUT
